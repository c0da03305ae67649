# A Delayed Job application on Active Record. Script in support.py describes the protocol.

require "erb"
require "json"
require "active_record"
require "active_support/core_ext"
require "delayed_job_active_record"

RecordedJob = Struct.new(:name) do
  def before(job)
    @attempt = job.attempts + 1
  end

  def perform
    system("#{__dir__}/handler", "framework", @attempt.to_s, name, exception: true)
  end

  # Retries without a backoff.
  def reschedule_at(now, _attempts) = now
end

class Application
  ADAPTERS = { "pgsql" => "postgresql", "mysql" => "mysql2", "sqlite" => "sqlite3" }.freeze

  def initialize(settings)
    adapter = ADAPTERS.fetch(settings.delete("driver"))
    ActiveRecord::Base.establish_connection(settings.merge(adapter: adapter, timeout: 30_000))
    ActiveRecord::Migration.verbose = false
    Delayed::Worker.logger = Logger.new($stderr)
    Delayed::Worker.max_attempts = 3
    Delayed::Worker.destroy_failed_jobs = false
    @worker = Delayed::Worker.new
  end

  # Runs the migration that `rails generate delayed_job:active_record` generates.
  def migrate
    template = File.read(Gem.find_files("generators/delayed_job/templates/migration.rb").first)
    version = "[#{ActiveRecord::Migration.current_version}]"
    TOPLEVEL_BINDING.eval(ERB.new(template).result_with_hash(migration_version: version))
    CreateDelayedJobs.migrate(:up)
  end

  def enqueue(name, delay, queue)
    Delayed::Job.enqueue(RecordedJob.new(name), run_at: delay.seconds.from_now, queue: queue)
  end

  def work = @worker.work_off(1)
end

application = Application.new(JSON.parse(ENV.fetch("CONNECTION")))
$stdout.sync = true
$stdin.each_line do |line|
  command, arguments = JSON.parse(line)
  application.public_send(command, *arguments)
  puts "null"
end
