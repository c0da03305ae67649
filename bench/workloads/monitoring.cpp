// W10: what metrics, heartbeats, error recording and an open dashboard cost the workers.
#include "dashboard/result_cache.hpp"
#include "operations/admin/init.hpp"
#include "workloads/comparison.hpp"
#include "workloads/workloads.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/control.hpp>
#include <rowq/metrics.hpp>

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

enum class Monitoring { off, on, on_with_dashboard };

// Calls `work` now and then after each `interval`, until the thread is destroyed.
std::jthread repeat_every(std::chrono::milliseconds interval, std::function<void()> work) {
    return std::jthread([interval, work = std::move(work)](const std::stop_token& stop) {
        std::mutex mutex;
        std::unique_lock lock(mutex);
        while (!stop.stop_requested()) {
            work();
            std::condition_variable_any().wait_for(lock, stop, interval, [] { return false; });
        }
    });
}

// Creates the table of `rowq init` with enough due jobs for one run.
std::unique_ptr<TestDatabase> standard_table_with_jobs(const WorkloadCase& run, long long jobs) {
    auto database = make_database(run.server);
    detail::admin::init(*detail::db::open_database(url_of(*database), {}), {.table = "jobs"});
    database->session().run(fmt::format(
        "INSERT INTO jobs(payload) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
        "WHERE i < {}) SELECT 'work' FROM n",
        jobs));
    analyze(*database);
    return database;
}

double monitored_rate(const WorkloadCase& run, Monitoring monitoring) {
    const bool is_mysql = run.server == Server::mysql || run.server == Server::mariadb;
    const auto jobs = static_cast<long long>(run.options.duration.count() * (is_mysql ? 3e4 : 9e4));
    const auto database = standard_table_with_jobs(run, jobs);
    const bool on = monitoring != Monitoring::off;
    detail::sql::InitOptions columns{.table = "jobs"};
    if (!on) columns.omitted_roles = {detail::Role::errors};
    const auto table = detail::Access::make<Table<void>>(detail::sql::init_description(columns));

    const auto errors = std::make_shared<ErrorCounter>();
    const auto metrics = std::make_shared<Metrics>(errors);
    Broker broker(
        url_of(*database),
        on ? BrokerOptions().observer(metrics) : BrokerOptions().observer(errors));
    Broker reader(url_of(*database));
    Stopwatch watch({.jobs = jobs, .duration = run.options.duration});
    const auto handler = [&](const std::string&, const Delivery& delivery) {
        if (!watch.handle()) broker.request_stop();
        if (delivery.attempt() == 1 && delivery.id().integer() % 100 == 0)
            throw std::runtime_error("the mail server is unavailable");
    };
    broker.subscribe(table, "default", handler).workers(8);

    MetricsExporter exporter(metrics, broker);
    const Admin admin(reader, table);
    cli::dashboard::ResultCache cache;
    const auto request = [&](const std::string& name, const auto& call) {
        static_cast<void>(cache.get(name, false, [&] {
            call();
            return name;
        }));
    };
    std::jthread scraper, dashboard;
    if (on) {
        migrate(reader, {.table = "jobs"});
        exporter.watch(reader, table);
        scraper = repeat_every(1s, [&] { static_cast<void>(exporter.text()); });
    }
    if (monitoring == Monitoring::on_with_dashboard)
        dashboard = repeat_every(2s, [&] {
            request("info", [&] { return admin.info(); });
            request("stats", [&] { return admin.stats(); });
            request("activity", [&] { return admin.activity(); });
        });
    broker.run();
    errors->require_none();
    return watch.jobs_per_second();
}

} // namespace

void monitoring_cost(const WorkloadCase& run) {
    Comparison monitored, watched;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double off = monitored_rate(run, Monitoring::off);
        const double on = monitored_rate(run, Monitoring::on);
        monitored.add_round(on, off);
        watched.add_round(monitored_rate(run, Monitoring::on_with_dashboard), on);
    }
    monitored.print(run.name(), "jobs/s, all on", "all off", {.at_least = 0.95});
    watched.print(run.name(), "jobs/s, dashboard open", "all on", {.at_least = 0.95});
}

} // namespace rowq::bench
