#include "operations/admin/doctor/examination.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/sqlite/lock_holder.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "operations/admin/explain/run_rules.hpp"
#include "operations/admin/queue_stats.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <filesystem>
#include <stdexcept>
#include <system_error>

namespace rowq::detail::admin {

namespace {

// PostgreSQL plans without the value, and the column's type may not accept a made-up one.
Value example_queue(const Target& target, const std::optional<std::string>& queue) {
    if (queue) return *queue;
    return target.database.kind() == db::Kind::postgres ? Value() : std::string("default");
}

// MySQL plans for the values, so they must have the right types. Lists have two elements, because
// it would read and lock a single row while it plans.
query::Inputs example_inputs(const Target& target, const std::optional<std::string>& queue) {
    const auto* id_column = target.table_sql().find(Role::id);
    const auto id = [&](int number) {
        if (id_column != nullptr && sql::is_integer(*id_column)) return Id(std::int64_t{number});
        return Id(fmt::format("00000000-0000-0000-0000-{:012}", number));
    };
    const std::array ids{id(1), id(2)};
    const auto list = target.dialect.list_of(ids);
    return {
        .queue = example_queue(target, queue),
        .now = target.now,
        .limit = 10,
        .id = ids.front(),
        .token = target.now,
        .expiry = target.now,
        .due_at = target.now,
        .ids = list,
        .tokens = target.dialect.list_of(
            ids, std::array{target.now, target.now}, target.table.time(Role::locked_until)),
        .locks = list,
        .partition_keys = list};
}

[[noreturn]] void refuse_write() {
    throw Error(ErrorCode::database, "internal error: a read-only check has tried to write");
}

std::string write_lock_holder([[maybe_unused]] const std::string& path) {
#if ROWQ_WITH_SQLITE
    return db::sqlite_lock_holder(path);
#else
    return "";
#endif
}

} // namespace

ModelSubscription::ModelSubscription(const Target& target)
    : target_(target),
      request_{
          .table = target.table,
          .queue = queue_,
          .options = options_,
          .lease = target.table.lease()},
      checks_(target.database, target.dialect, request_) {
    claim::apply_options(target.dialect, request_);
    table_errors_ = checks_.check_table();
    if (table_errors_.empty())
        planned_ = claim::plan_queue(target.database, target.dialect, request_, checks_.catalog());
}

const claim::Planned& ModelSubscription::planned() const {
    preflight::throw_errors(table_errors_);
    return planned_.value();
}

sql::TableSql ModelSubscription::table_sql() const {
    return {target_.dialect, planned().table, checks_.catalog()};
}

std::optional<sql::ReadPlan> ModelSubscription::explain(
    const sql::Statement& statement, const std::optional<std::string>& queue) const {
    const auto& queries = sql::doctor_sql(target_.database.server().kind);
    auto inputs = example_inputs(target_, queue);
    const bool by_time = target_.table.order_role() == Role::due_at;
    const query::Position cursor{
        std::int64_t{0},
        by_time ? target_.table.time(Role::due_at).encode(target_.now) : std::int64_t{0},
        inputs.id};
    inputs.cursor = &cursor;
    const auto values = query::bind(statement, inputs).parameters;
    const auto script = queries.explain(statement, values);
    if (!script) return std::nullopt;

    // The comment keeps SQLite from reusing a plan that it has cached before a schema change.
    const auto comment = fmt::format(" /* {} */", target_.now.time_since_epoch().count());
    std::deque<db::Query> texts; // the calls point to the elements
    std::vector<db::Call> calls;
    const auto add = [&](const std::string& text, const db::Parameters& parameters = {}) {
        calls.push_back({&texts.emplace_back(text), parameters});
    };
    for (const auto& text : script->before) add(text);
    if (script->binds_values)
        add(script->select + comment, values);
    else
        add(script->select);
    for (const auto& text : script->after) add(text);
    return queries.read_plan(target_.database.read(calls)[script->before.size()]);
}

db::Results ReadOnlyDatabase::read(std::span<const db::Call> calls, db::RunOptions limits) {
    limits.lock = lock_timeout;
    limits.response = response_timeout;
    return database_->read(calls, limits);
}

// Preparing takes table locks, and only a transaction can have a lock timeout. The pool rolls it back.
void ReadOnlyDatabase::prepare(std::span<const db::Query> queries) {
    db::Pool* const pool = database_->pool();
    if (pool == nullptr) return database_->prepare(queries);
    const auto connection = pool->acquire();
    connection->run({}, {.begin = true, .limits = {response_timeout, lock_timeout}});
    for (const auto& query : queries) connection->prepare(query);
}

db::Results ReadOnlyDatabase::transact(const Work&, db::RunOptions) { refuse_write(); }

std::unique_ptr<db::PooledTransaction> ReadOnlyDatabase::open_transaction(db::RunOptions) {
    refuse_write();
}

std::unique_ptr<db::UserSession> ReadOnlyDatabase::wrap_connection(void*) { refuse_write(); }

Examination::Examination(const Source& source, const DoctorOptions& options)
    : options_(options),
      database_(std::make_shared<ReadOnlyDatabase>(source.database())),
      source_(source.through(database_)) {}

void Examination::run(
    std::string_view name, const std::function<void()>& check, std::string_view grant) {
    check_ = name;
    try {
        check();
        if (std::ranges::count(report_.checks, name) == 0) report_.checks.emplace_back(name);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::closed) throw;
        const bool denied = error.cause() == ErrorCause::permission_denied;
        skip(reason_of(error), std::string(denied ? grant : ""));
    } catch (const std::exception& error) {
        skip(error.what());
    }
}

DoctorReport Examination::finish() && {
    std::ranges::stable_sort(report_.findings, std::greater(), &Finding::severity);
    return std::move(report_);
}

// Text from other sessions may be in any encoding, and JSON needs UTF-8.
void Examination::add(Finding finding) {
    finding.message = printable(finding.message);
    for (auto& fact : finding.evidence) fact.second = printable(fact.second);
    const auto same = [&](const Finding& other) {
        return other.message == finding.message && other.evidence == finding.evidence;
    };
    if (std::ranges::none_of(report_.findings, same))
        report_.findings.push_back(std::move(finding));
}

void Examination::add_example(Finding finding) {
    const auto alike = std::ranges::count_if(report_.findings, [&](const Finding& other) {
        return other.code == finding.code && other.severity == finding.severity;
    });
    if (alike < sql::threshold::findings) add(std::move(finding));
}

bool Examination::has_found(
    std::string_view code, std::string_view fact, std::string_view value) const {
    return std::ranges::any_of(report_.findings, [&](const Finding& one) {
        return one.code == code && fact_of(one.evidence, fact) == value;
    });
}

bool Examination::add(const sql::Probe& probe) {
    if (probe.reads_table) require_table();
    const auto result = read(probe.text());
    for (auto& finding : probe.findings(result)) add(std::move(finding));
    return result.rows() > 0;
}

// A user with no write privileges is normal for monitoring, so that case is reported as info.
void Examination::add_missing_privileges(
    Severity severity, std::string message, const std::string& grants) {
    require_table();
    const auto tests = sql::write_privilege_tests(database_->kind(), described());
    if (std::ranges::none_of(tests, [&](const auto& test) { return is_permitted(test); }))
        add(
            {"read_only_user",
             Severity::info,
             std::move(message),
             {},
             "nothing, unless workers connect as this user: " + grants});
    else
        add({"missing_privileges", severity, std::move(message), {}, grants});
}

void Examination::skip(std::string reason, std::string fix) {
    if (std::ranges::count(report_.skipped, check_, &SkippedCheck::check) == 0)
        report_.skipped.push_back({check_, std::move(reason), std::move(fix)});
}

const sql::DoctorSql& Examination::queries() const {
    return sql::doctor_sql(database_->server().kind);
}

db::Result Examination::read(const std::string& text) const {
    const db::Query query(text);
    return std::move(database_->read(std::array{db::Call{&query, {}}}).back());
}

bool Examination::is_permitted(const std::string& text) const try {
    static_cast<void>(read(text));
    return true;
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied) throw;
    return false;
}

sql::TableSql Examination::described() const {
    return {sql::dialect_for(database_->kind()), source_.described()};
}

void Examination::require_table() const {
    if (!table_problem_.empty()) throw std::runtime_error(table_problem_);
}

template <class T, class Load>
T& Examination::cached(Cached<T>& entry, const Load& load) {
    require_table();
    if (entry.error) std::rethrow_exception(entry.error);
    try {
        if (!entry.value) entry.value = std::make_unique<T>(load());
    } catch (const std::exception&) {
        entry.error = std::current_exception();
        throw;
    }
    return *entry.value;
}

const Target& Examination::target() {
    return cached(target_, [&] { return source_.open(); });
}

ModelSubscription& Examination::subscription() {
    return cached(subscription_, [&]() -> const Target& { return target(); });
}

const TableStats& Examination::stats() {
    return cached(stats_, [&] { return table_stats(JobTables(target()), {}); });
}

const LiveState& Examination::live() {
    return cached(live_, [&] { return read_live_state(target()); });
}

std::optional<std::string> Examination::largest_queue() try {
    const auto& queues = stats().queues;
    const auto largest = std::ranges::max_element(
        queues, {}, [](const QueueStats& queue) { return queue.due.value; });
    return largest == queues.end() ? std::nullopt : std::optional(largest->queue);
} catch (const Error&) {
    return std::nullopt;
}

std::string table_option(const Examination& exam) {
    const auto& table = exam.described().table.name();
    return table == "rowq_jobs" ? "" : " --table " + shell_word(table);
}

Evidence about_queue(const std::string& queue, Evidence facts) {
    if (!queue.empty()) facts.insert(facts.begin(), {"queue", queue});
    return facts;
}

std::string age_text(std::chrono::microseconds age) {
    return fmt::format("{} s", std::chrono::floor<std::chrono::seconds>(age).count());
}

std::string reason_of(const Error& error) {
    const auto& server = error.server_text();
    return server.empty() ? error.text() : fmt::format("{} ({})", error.text(), server);
}

std::string sqlite_path(const Examination& exam) {
    const auto select = exam.queries().database_file();
    return select ? as_text(exam.read(*select).at(0, 0)).value_or("") : "";
}

std::int64_t sqlite_wal_bytes(const std::string& path) {
    std::error_code missing;
    const auto size = std::filesystem::file_size(path + "-wal", missing);
    return missing ? 0 : static_cast<std::int64_t>(size);
}

std::optional<std::string> idle_sqlite_writer(
    const std::string& path, std::chrono::milliseconds period) {
    const auto holder = path.empty() ? "" : write_lock_holder(path);
    if (holder.empty()) return std::nullopt;
    const auto last_write = [&] {
        std::error_code missing;
        return std::filesystem::last_write_time(path + "-wal", missing);
    };
    const auto written = last_write();
    const auto end = runtime::Deadline::after(period);
    while (!end.has_passed()) {
        runtime::pause(std::chrono::milliseconds(10));
        if (write_lock_holder(path) != holder || last_write() != written) return std::nullopt;
    }
    return holder;
}

} // namespace rowq::detail::admin
