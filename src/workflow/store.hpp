// The promises and waits of one job table.
//
// An ack or a drop resolves its job's promise for good, in the same transaction. For every other
// state the job's row is the truth, because operators and other programs end and revive jobs without
// knowing of promises. So whoever reads such a promise compares it with the row, and corrects it.
#pragma once

#include "claim/settle/effects.hpp"
#include "db/database.hpp"
#include "db/fork.hpp"
#include "notify/notifier.hpp"
#include "sql/workflow.hpp"

#include <rowq/clock.hpp>

#include <map>
#include <mutex>
#include <set>

namespace rowq::detail::workflow {

namespace scope = sql::scope;
using claim::Effects;
using sql::Promise;
using sql::Wait;
using Names = std::vector<std::string>;
using Promises = std::map<std::string, Promise>; // by scope

inline constexpr std::size_t page_size = 512; // rows per read, and per transaction of a service
inline constexpr std::size_t max_parents = 1'000;
inline constexpr std::size_t max_name_bytes = 200;
inline constexpr std::chrono::hours max_duration{24 * 36'525};
// How often retention looks again at a row that is still needed.
inline constexpr std::chrono::hours recheck_interval{1};

// What workflows need to know about a job's row.
struct JobRow {
    Id id;
    JobState state;
    std::string queue;
    bool parked;
    bool doomed;       // it has died because of a parent; see sql::doomed_time
    std::string stamp; // tells it from other jobs that have had its id
    std::string error;
    std::string ordered_key; // the partition key, if the table is ordered by it
};
using JobRows = std::map<std::string, JobRow>; // by the text of the id

// The name of a step's promise.
struct StepName {
    enum class Type : char {
        step = 's',
        sleep = 'z',    // the value is the end of the sleep, in microseconds since 1970
        deadline = 'd', // likewise, of the wait for an event
        event = 'e',    // the value is the event's, or NULL after the timeout
    };
    std::string stamp; // see JobRow; steps with another stamp belong to an earlier job
    Type type;
    std::size_t occurrence; // counts the earlier uses of this type and name
    std::string name;

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<StepName> parse(std::string_view text);
};

// The header that tells a worker, without a statement, that a job is not a plain one.
struct Marker {
    static constexpr std::string_view header = "rowq_workflow";

    std::optional<std::chrono::milliseconds> keep_result = {};
    bool has_parents = false;
    std::string group = {};

    [[nodiscard]] std::string added_to(std::string_view headers) const;
    // Removes the marker from `headers`. Empty if there is none.
    [[nodiscard]] static std::optional<Marker> take_from(std::string& headers);
};

// Connects on first use, and then remembers the table's columns. All calls that connect throw Error:
// `schema` with a hint if the control tables cannot be used. Thread safe.
class Store {
public:
    using Read = std::function<db::Result(const std::string& statement)>;

    // `notifier` may be empty.
    Store(
        std::weak_ptr<db::Database> database, std::shared_ptr<const Clock> clock,
        std::weak_ptr<notify::Notifier> notifier, TableSpec table);
    Store(Broker& broker, TableSpec table);

    // `read`: how to inspect the table on first use, if not through any connection.
    const sql::WorkflowSql& statements(const Read& read = {});
    [[nodiscard]] bool is_open() const noexcept { return opened_ != nullptr; }
    [[nodiscard]] std::shared_ptr<db::Database> database() const; // throws `closed`
    [[nodiscard]] const TableSpec& described() const noexcept { return described_; }
    [[nodiscard]] Timestamp now() const { return clock_->now(); }
    // Increases within a process. It is about the time in nanoseconds since 1970.
    [[nodiscard]] std::int64_t next_ticket() const;

    // These throw `invalid_config` with the remedy.
    [[noreturn]] void reject(
        std::string_view text, ErrorCode code = ErrorCode::invalid_config) const;
    void check_name(std::string_view what, std::string_view name) const;
    void check_duration(std::string_view what, std::chrono::milliseconds duration) const;
    void require_parking();
    // Throws `not_found` for the scope of a job or a group.
    [[noreturn]] void reject_unknown(std::string_view scope) const;

    // Converts between an id, in any spelling, and its text in the control tables.
    [[nodiscard]] std::string key_of(const Id& job);
    [[nodiscard]] Id id_of(const std::string& key);

    [[nodiscard]] claim::Effect bound(
        const sql::Statement& statement, query::Inputs inputs = {}) const;
    template <class Row>
    [[nodiscard]] static claim::Effect insert(
        const sql::WorkflowSql::Inserts& how, const Row& row) {
        return {{}, sql::WorkflowSql::values(row), how};
    }
    [[nodiscard]] db::Result read(const sql::Statement& statement);
    // For a service's periodic reading, which must not keep a connection while its table is locked.
    [[nodiscard]] db::Result read_briefly(const sql::Statement& statement);
    [[nodiscard]] db::Result read(db::Transaction& in, const sql::Statement& statement) const;
    db::Results write(const Effects& changes);
    // For work that is tried again anyway: gives up after a short wait for a lock.
    void transact_briefly(const db::Database::Work& work);

    [[nodiscard]] JobRows jobs(const Names& keys, std::string_view dead_letter_table = {});
    [[nodiscard]] JobRows read_jobs(const db::Result& rows);
    // False if row-level security applies, so that a job that is not found may exist.
    [[nodiscard]] bool sees_all_jobs();
    [[nodiscard]] std::map<std::string, std::vector<Wait>> active_waits(const Names& jobs);

    // Returns those that exist, corrected by the jobs' rows. Not for steps.
    [[nodiscard]] Promises promises(const Names& scopes, bool with_values = false);
    // Like promises(), but a group is `pending` until it is complete, and `done` only if it has
    // succeeded. Otherwise its value says why not.
    [[nodiscard]] Promises outcomes(const Names& scopes);
    // Checks a group that outcomes() has found complete for what a sample cannot show: a member whose
    // push has yet to commit, or one of many dead members that was redriven.
    [[nodiscard]] bool confirm_complete(const std::string& group);
    [[nodiscard]] sql::Statement select_revivable_members(const std::string& group);
    // Corrects promises by their jobs' rows. Returns true if the stored ones have changed.
    bool reconcile(std::span<Promise> promises, bool with_values = false);

    [[nodiscard]] JobResult result_of(const Promise& promise);
    // These three throw `not_found`.
    [[nodiscard]] std::vector<JobResult> results(const Names& scopes);
    [[nodiscard]] std::vector<JobResult> group_results(const std::string& name);
    [[nodiscard]] GroupStatus group(const std::string& name);
    // The statements that create a group, and that give it the state `done` or `cancelled`.
    [[nodiscard]] claim::Effect open_group(const std::string& name);
    [[nodiscard]] Effects close_group(const std::string& name, ResultState state);

    // Makes a queue's subscriptions poll.
    void wake(const std::string& queue) const;

private:
    [[nodiscard]] std::vector<Promise> stored(const Names& scopes, bool with_values);
    [[nodiscard]] std::optional<Promise> corrected(const Promise& promise, const JobRow* row);
    [[nodiscard]] std::optional<Promise> member_in_the_way(const std::string& group);

    db::OwningProcess process_;
    const std::weak_ptr<db::Database> database_;
    const std::shared_ptr<const Clock> clock_;
    const std::weak_ptr<notify::Notifier> notifier_;
    const TableSpec described_;
    std::mutex mutex_;
    std::unique_ptr<const sql::WorkflowSql> statements_; // set once
    std::atomic<const sql::WorkflowSql*> opened_ = nullptr;
};

// Calls `visit` with consecutive parts of at most page_size elements.
template <class T, class Visit>
void for_each_page(const std::vector<T>& all, const Visit& visit) {
    for (std::size_t i = 0; i < all.size(); i += page_size)
        visit(std::span(all).subspan(i, std::min(page_size, all.size() - i)));
}

} // namespace rowq::detail::workflow
