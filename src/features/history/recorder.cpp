#include "features/history/recorder.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/base/worker_name.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/model/lifecycle/incarnation.hpp"
#include "core/storage/db/errors.hpp"
#include "core/storage/query/server_clock.hpp"
#include "features/history/run_records.hpp"

namespace rowq::detail::history {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t max_backlog_records = 10'000, max_backlog_bytes = 32'000'000;
constexpr std::size_t max_key_bytes = 4'096;
constexpr auto history_lock_timeout = 200ms;

std::size_t content_bytes(const RunRecord& run) {
    return run.error.size() + run.log.size() + run.headers.size() +
           (run.payload ? run.payload->size() : 0);
}

std::string row_as_json(const TableSpec& table, const Content& job) {
    JsonMembers members;
    const auto& names = table.row_columns();
    for (std::size_t i = 0; i < std::min(names.size(), job.row.size()); ++i) {
        const auto text = as_text(job.row[i]);
        const bool is_bare = !text || std::holds_alternative<std::int64_t>(job.row[i]);
        members.push_back({names[i], is_bare ? text.value_or("null") : quote_json(*text)});
    }
    return join_json_object(members);
}

void keep_contents(
    RunRecord& run, const TableSpec& table, const Content& job, std::size_t max_bytes) {
    const auto keep = [&](std::string_view payload) {
        const auto is_inside_character = [&](std::size_t at) {
            return at < payload.size() &&
                   (static_cast<unsigned char>(payload[at]) & 0xC0U) == 0x80U;
        };
        std::size_t size = max_bytes;
        while (size > 0 && max_bytes - size < 3 && is_inside_character(size)) --size;
        run.payload = payload.substr(0, size);
        run.payload_truncated |= payload.size() > size;
    };
    if (job.headers.size() <= max_bytes && is_text_id(job.headers))
        run.headers = job.headers;
    else
        run.payload_truncated = true;
    if (max_bytes == 0) return;
    if (const auto* text = std::get_if<std::string>(&job.payload)) return keep(*text);
    if (const auto* bytes = std::get_if<Bytes>(&job.payload)) return keep(as_chars(*bytes));
    if (const auto other = job.row.empty() ? as_text(job.payload) : row_as_json(table, job))
        keep(*other);
}

// Whether an error may be the fault of one record, which would then fail for ever. The SQLSTATE classes 53 and 57
// are about the server's resources and operators.
bool may_reject_a_record(const Error& error) {
    const auto& state = error.details().sqlstate;
    return error.code() == ErrorCode::database && !error.retryable() && !error.connection_lost() &&
           error.cause() != ErrorCause::permission_denied && !state.starts_with("53") &&
           !state.starts_with("57") && error.cause() != ErrorCause::lock_not_available &&
           error.cause() != ErrorCause::timeout;
}

// A PostgreSQL database that is not in UTF-8 refuses the characters that its encoding lacks. These texts
// have not come from the database, so they may have such. Returns whether it has changed any.
bool fit_to_encoding(RunRecord& run, const Error& error) {
    if (error.details().sqlstate != "22P05") return false;
    bool has_changed = false;
    for (auto* text : {&run.error, &run.log, &run.worker}) {
        auto ascii = printable(*text, 1);
        has_changed |= ascii != *text;
        *text = std::move(ascii);
    }
    return has_changed;
}

} // namespace

Recorder::Recorder(
    db::Database& database, std::shared_ptr<const Clock> clock, const TableSpec& table,
    const sql::Catalog& catalog)
    : database_(database),
      clock_(std::move(clock)),
      writer_(static_cast<std::int32_t>(runtime::random_number() % INT32_MAX)),
      worker_(printable(worker_name())),
      settings_{is_standard_table(catalog)} {
    const auto select = sql::dialect_for(database.kind()).row_security(table);
    settings_.has_row_security = select && query::fetch(database, *select, {}).rows() > 0;
}

void Recorder::set_row_security(bool is_enabled) {
    const std::lock_guard lock(mutex_);
    settings_.has_row_security = is_enabled;
}

void Recorder::configure(
    const sql::ControlSql& control, std::span<const std::string> encoded_settings) {
    const std::lock_guard lock(mutex_);
    for (const auto& text : encoded_settings) {
        if (const auto one = decode_settings(text)) settings_.stored[one->queue] = *one;
    }
    if (!statements_) statements_.emplace(control);
    may_have_records_ = settings_.may_have_records();
}

Settings Recorder::settings() const {
    const std::lock_guard lock(mutex_);
    return statements_ ? settings_ : Settings();
}

db::Results Recorder::read(std::span<const sql::Statement> queries) const {
    std::vector<db::Call> calls;
    for (const auto& one : queries) calls.push_back(query::bind(one, {}));
    return database_.read(calls, {.lock = history_lock_timeout});
}

std::shared_ptr<Record> Recorder::begin(
    const TableSpec& table, const Content& job, std::int64_t max_payload_bytes) {
    if (!may_have_records_) return nullptr;
    std::unique_lock lock(mutex_);
    const auto kept = settings_.of(job.queue);
    const bool has_row_security = settings_.has_row_security;
    lock.unlock();
    if (kept.enabled != true) return nullptr;
    auto record = std::make_shared<Record>(
        *this,
        RunRecord{job.id, job.queue, job.kind, job.partition_key, job.unique_key, job.priority},
        LogTail(static_cast<std::size_t>(kept.log_bytes.value())));
    auto& run = record->run;
    run.worker = worker_;
    run.incarnation = lifecycle::stored_incarnation(job.incarnation);
    record->omits_errors = has_row_security && kept.log_bytes == 0;
    for (auto* key : {&run.partition_key, &run.unique_key}) {
        if (has_row_security && kept.payload_bytes == 0) key->reset();
        if (!*key || ((*key)->size() <= max_key_bytes && is_text_id(**key))) continue;
        *key = printable(shortened(**key, max_key_bytes));
        run.payload_truncated = true;
    }
    keep_contents(
        run, table, job,
        static_cast<std::size_t>(std::min(kept.payload_bytes.value(), max_payload_bytes)));
    return record;
}

// If the clock was set back by more than a second, the records follow it.
void Recorder::finish(Record& record, RunOutcome outcome) {
    const auto now = clock_->now();
    needs_time_ = true;
    record.run.outcome = outcome;
    record.run.log = record.log_tail.text();
    const std::lock_guard lock(mutex_);
    last_time_ = now > last_time_ || now < last_time_ - 1s ? now : last_time_ + 1us;
    record.run.ended_at = last_time_;
}

claim::Records Recorder::records_of(
    db::Transaction& in, const sql::TableSql& t, lifecycle::Event event, std::span<const Id> ids,
    const query::Inputs& inputs) {
    const auto outcome = lifecycle::recorded_as(event);
    if (!outcome || ids.empty() || !may_have_records_) return {};
    auto all = settings();
    all.stored.try_emplace("");
    std::optional<std::int64_t> most_bytes;
    std::int64_t least_bytes = INT64_MAX;
    for (const auto& one : all.stored) {
        const auto kept = all.of(one.first);
        const auto bytes = kept.enabled == true ? kept.payload_bytes : std::nullopt;
        most_bytes = std::max(most_bytes, bytes);
        least_bytes = std::min(least_bytes, bytes.value_or(0));
    }
    if (!most_bytes) return {};

    // Whoever deletes a job does not expect a new copy of it.
    const bool keeps_contents = outcome != RunOutcome::deleted;
    const auto select = sql::select_recorded_jobs(t, ids, keeps_contents ? *most_bytes + 1 : 0);
    auto rows = query::run_in(in)(query::bind(select, inputs));
    claim::Records records;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        auto job = query::read_claimed(select, rows, i).content;
        static_cast<void>(lifecycle::Marker::take_from(job.headers));
        // A job that has failed may be a dead letter from a queue whose payloads are left out.
        const auto max_bytes = job.attempt == 1 ? INT64_MAX : least_bytes;
        if (!keeps_contents) job.partition_key = job.unique_key = std::nullopt;
        const auto record = begin(t.table, job, keeps_contents ? max_bytes : 0);
        if (!record) continue;
        if (event == lifecycle::Event::move) record->run.error = inputs.destination;
        finish(*record, *outcome);
        records.push_back(record);
    }
    return records;
}

std::vector<db::Call> Recorder::inserts(std::span<const claim::Record* const> records) const {
    std::vector<const RunRecord*> runs;
    for (const auto* record : records) runs.push_back(&static_cast<const Record*>(record)->run);
    return statements().insert(runs, writer_);
}

void Recorder::confirm_time() try {
    if (needs_time_.exchange(false)) query::database_time(database_);
} catch (const Error&) { // the next record asks again
    return;
}

void Recorder::write_later(claim::Record& record) {
    auto& run = static_cast<Record&>(record).run;
    const std::lock_guard lock(mutex_);
    if (backlog_.size() >= max_backlog_records || backlog_bytes_ >= max_backlog_bytes)
        ++dropped_;
    else
        backlog_bytes_ += content_bytes(backlog_.emplace_back(std::move(run)));
}

// After a rejection it tries single records, and drops those that fail. If several fail in a row, the fault is
// probably not theirs. The last record stays, so that the next call can tell whether the table is writable again.
void Recorder::flush(std::chrono::milliseconds time) {
    constexpr std::size_t max_batch_size = 200;
    constexpr int max_rejections = 4;
    std::size_t batch_size = max_batch_size;
    const auto deadline = runtime::Deadline::after(time);
    for (int rejections = 0; rejections < max_rejections && !deadline.has_passed();) {
        std::unique_lock lock(mutex_);
        const std::size_t count = std::min(batch_size, backlog_.size());
        std::vector<db::Call> calls;
        for (std::size_t i = 0; i < count; ++i)
            statements_->add_replacement(backlog_[i], writer_, calls);
        lock.unlock();
        if (count == 0) return;
        const auto limits = database_.lock_limits(history_lock_timeout);
        const auto ran = db::capture_error([&] { return database_.write(calls, limits); });
        lock.lock();
        // An outage says nothing about the history. On SQLite, any other writer can cause one.
        if (is_writable_ && ran.error && db::is_outage(*ran.error)) return;
        if (ran.error && count == 1) {
            backlog_bytes_ -= content_bytes(backlog_.front());
            const bool may_fit_now = fit_to_encoding(backlog_.front(), *ran.error);
            backlog_bytes_ += content_bytes(backlog_.front());
            if (may_fit_now) continue;
        }
        error_ = ran.error;
        is_writable_ = !error_;
        if (error_ && (!may_reject_a_record(*error_) || backlog_.size() == 1)) return;
        rejections = error_ ? rejections + 1 : 0;
        batch_size = error_ ? 1 : std::min(2 * batch_size, max_batch_size);
        if (error_ && count > 1) continue;
        if (error_) ++dropped_;
        for (std::size_t i = 0; i < count; ++i, backlog_.pop_front())
            backlog_bytes_ -= content_bytes(backlog_.front());
    }
}

void Recorder::write_failed(const Error& error) {
    const std::lock_guard lock(mutex_);
    error_ = error;
    is_writable_ = false;
}

std::optional<Error> Recorder::error() const {
    const std::lock_guard lock(mutex_);
    return error_;
}

} // namespace rowq::detail::history
