#include "admin/doctor/examination.hpp"

#include "admin/queue_stats.hpp"
#include "base/sanitize_text.hpp"
#include "base/value_conversions.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <stdexcept>

namespace rowq::detail::admin {

namespace {

[[noreturn]] void refuse_write() {
    throw Error(ErrorCode::database, "internal error: a read-only check has tried to write");
}

} // namespace

db::Results ReadOnlyDatabase::read(std::span<const db::Call> calls, db::Limits limits) {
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

db::Results ReadOnlyDatabase::transact(const Work&, db::Limits) { refuse_write(); }

std::unique_ptr<db::PooledTransaction> ReadOnlyDatabase::open_transaction(db::Limits) {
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
    for (auto& fact : finding.evidence) fact.second = printable(fact.second);
    const auto same = [&](const Finding& other) {
        return other.message == finding.message && other.evidence == finding.evidence;
    };
    if (std::ranges::none_of(report_.findings, same))
        report_.findings.push_back(std::move(finding));
}

bool Examination::add(const sql::Probe& probe) {
    if (probe.reads_table) require_table();
    const auto result = read(probe.text());
    for (std::size_t row = 0; row < result.rows(); ++row) {
        Finding finding{probe.problem.code, probe.severity, probe.message};
        for (std::size_t i = 0; i < probe.facts.size(); ++i) {
            if (auto value = as_text(result.at(row, i)))
                finding.evidence.emplace_back(probe.facts[i].name, std::move(*value));
        }
        finding.fix = as_text(result.at(row, probe.facts.size())).value_or("");
        add(std::move(finding));
    }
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
T& Examination::cached(Cached<T>& slot, const Load& load) {
    require_table();
    if (slot.error) std::rethrow_exception(slot.error);
    try {
        if (!slot.value) slot.value = std::make_unique<T>(load());
    } catch (const std::exception&) {
        slot.error = std::current_exception();
        throw;
    }
    return *slot.value;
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

std::string age_text(std::chrono::microseconds age) {
    return fmt::format("{} s", std::chrono::floor<std::chrono::seconds>(age).count());
}

std::string reason_of(const Error& error) {
    const auto& server = error.server_text();
    return server.empty() ? error.text() : fmt::format("{} ({})", error.text(), server);
}

} // namespace rowq::detail::admin
