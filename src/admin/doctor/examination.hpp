// The state of one run of Admin::doctor(): what the checks have in common, and the report.
#pragma once

#include "admin/doctor/model_subscription.hpp"
#include "admin/live_state.hpp"
#include "db/database.hpp"

#include <rowq/diagnosis.hpp>

#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail::admin {

// A view of a database for code that must neither change nor wait for anything.
// Adds short timeouts to every statement, refuses writes, and hides SQLite's lock files. This lets
// the doctor reuse code that would otherwise wait for a locked table or create the lock directory.
// SQLite's reads wait only for an exclusive lock, and then as long as the connection URL says.
class ReadOnlyDatabase final : public db::Database {
public:
    // The shortest lock timeout that MySQL supports. Routine locks, as of autovacuum, are shorter.
    static constexpr std::chrono::seconds lock_timeout{1};
    static constexpr std::chrono::seconds response_timeout{5};

    explicit ReadOnlyDatabase(std::shared_ptr<db::Database> database) noexcept
        : database_(std::move(database)) {}

    [[nodiscard]] db::Kind kind() const noexcept override { return database_->kind(); }
    [[nodiscard]] std::string name() const override { return database_->name(); }
    [[nodiscard]] db::Server server() override { return database_->server(); }
    [[nodiscard]] db::Cluster cluster() const noexcept override { return database_->cluster(); }
    db::Results read(std::span<const db::Call> calls, db::Limits limits = {}) override;
    void prepare(std::span<const db::Query> queries) override;

    // These throw.
    db::Results transact(const Work& work, db::Limits limits = {}) override;
    [[nodiscard]] std::unique_ptr<db::PooledTransaction> open_transaction(db::Limits) override;
    [[nodiscard]] std::unique_ptr<db::UserSession> wrap_connection(void* handle) override;

    // These are left to the database's owner.
    void reserve(std::size_t) override {}
    void set_shutdown_deadline(std::chrono::steady_clock::time_point) noexcept override {}
    void close() noexcept override {}

private:
    std::shared_ptr<db::Database> database_;
};

// Not thread safe.
class Examination {
public:
    // Does not connect. Throws `closed` if the broker is gone.
    Examination(const Source& source, const DoctorOptions& options);

    // Runs a check. If it throws, it is listed as skipped, with `grant` as the fix for a missing
    // privilege. Several calls may have the same name.
    void run(
        std::string_view name, const std::function<void()>& check, std::string_view grant = {});
    // Sorts the findings and hands over the report.
    [[nodiscard]] DoctorReport finish() &&;

    void add(Finding finding);
    // Adds a finding for each row that the probe selects, and returns whether there was one.
    bool add(const sql::Probe& probe);
    // Reports privileges that workers need and the user lacks.
    void add_missing_privileges(Severity severity, std::string message, const std::string& grants);
    // Records that the running check is incomplete.
    void skip(std::string reason, std::string fix = {});

    [[nodiscard]] const DoctorOptions& options() const noexcept { return options_; }
    [[nodiscard]] db::Database& database() const noexcept { return *database_; }
    [[nodiscard]] const sql::DoctorSql& queries() const;
    [[nodiscard]] db::Result read(const std::string& text) const;
    // Runs a statement, and returns false if the user lacks a privilege for it.
    [[nodiscard]] bool is_permitted(const std::string& text) const;
    // The table as described, which need not exist.
    [[nodiscard]] sql::TableSql described() const;

    // Makes the functions below throw, so that no check waits for the table or repeats its problem.
    void give_up_on_table(std::string reason) { table_problem_ = std::move(reason); }
    void require_table() const;

    // Each of these reads the database once, and then repeats its result or its exception.
    [[nodiscard]] const Target& target();
    [[nodiscard]] ModelSubscription& subscription();
    [[nodiscard]] const TableStats& stats();
    [[nodiscard]] const LiveState& live();

    // The queue with the most due jobs. Empty if there is none, or if stats() fails.
    [[nodiscard]] std::optional<std::string> largest_queue();

private:
    template <class T>
    struct Cached {
        std::unique_ptr<T> value;
        std::exception_ptr error;
    };
    template <class T, class Load>
    T& cached(Cached<T>& slot, const Load& load);

    DoctorOptions options_;
    std::shared_ptr<db::Database> database_;
    Source source_;
    std::string table_problem_;
    Cached<Target> target_;
    Cached<ModelSubscription> subscription_;
    Cached<TableStats> stats_;
    Cached<LiveState> live_;
    std::string check_; // the name of the running check
    DoctorReport report_;
};

// Formats an age for evidence, as "90 s".
[[nodiscard]] std::string age_text(std::chrono::microseconds age);

// An error's message with the server's text, but without the table name.
[[nodiscard]] std::string reason_of(const Error& error);

} // namespace rowq::detail::admin
