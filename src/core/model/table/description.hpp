// The internal table description: maps roles to columns and holds a subscription's claim settings.
#pragma once

#include "core/model/table/attempt_limits.hpp"

#include <rowq/detail/description.hpp>
#include <rowq/table_options.hpp>
#include <rowq/value.hpp>

#include <bitset>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail {

// Converts between times and the values that a column stores for them.
// The default encoding stores a time unchanged.
struct TimeEncoding {
    bool is_epoch = false;             // stored as the number of steps since 1970
    std::chrono::microseconds step{1}; // the column's precision
    // Subtracted before storing. For a locked_at column this is the lease length, so that all other
    // code can treat each lease as its expiry.
    std::chrono::microseconds offset{0};

    [[nodiscard]] static TimeEncoding of(TimeFormat format) noexcept;

    [[nodiscard]] Value encode(Timestamp time) const; // rounds down
    [[nodiscard]] std::string encode_as_text(Timestamp time) const;
    [[nodiscard]] std::optional<Timestamp> decode(const Value& value) const;
    // The first time from `time` on that the column can store exactly.
    [[nodiscard]] Timestamp round_up(Timestamp time) const noexcept;
    // Rounds a due time so that a delayed job is never early and any other job is due at once.
    [[nodiscard]] Timestamp round_due_time(Timestamp due, Timestamp now) const noexcept {
        return due > now ? round_up(due) : due;
    }

    bool operator==(const TimeEncoding&) const = default;
};

// The columns that a subscription delivers as JSON.
// What a column's values mean, where the type of a driver's Value does not show it.
enum class ValueKind : std::uint8_t {
    plain,
    json,
    number,
    float32,
    boolean,
    time,
    date,
    uuid_bytes
};

struct JsonColumn {
    std::string name;
    ValueKind kind = ValueKind::plain;
    bool is_job_data = true;  // false if claims or settlements may change it
    bool is_implicit = false; // see Table::implicit_header_column()
};

struct JsonColumns {
    std::vector<JsonColumn> headers;
    std::vector<JsonColumn> row; // empty without row_json
};

// True if, in row mode, a column with this role is bound to a member of the user's struct.
[[nodiscard]] constexpr bool in_row(Role role) noexcept {
    return role == Role::id || role == Role::partition_key || role == Role::data;
}

[[nodiscard]] constexpr bool is_time(Role role) noexcept {
    return role == Role::due_at || role == Role::locked_until || role == Role::processed_at ||
           role == Role::failed_at || role == Role::created_at || role == Role::started_at;
}

inline constexpr std::array all_statuses{
    Status::pending, Status::running, Status::done, Status::dead};
[[nodiscard]] std::string_view to_string(Status status) noexcept;

// Whether later jobs of a FIFO group may overtake its head. Ordering lists them in the same order.
enum class FifoOrder : std::uint8_t { strict, strict_skip_dead, relaxed };

[[nodiscard]] constexpr bool has_groups(Ordering order) noexcept {
    return orders_by_key(order) || orders_by_queue(order);
}
[[nodiscard]] Ordering key_ordering(FifoOrder order) noexcept;
[[nodiscard]] Ordering queue_ordering(FifoOrder order) noexcept;
[[nodiscard]] FifoOrder fifo_order_of(Ordering order) noexcept; // `relaxed` without FIFO groups

// How a table's statements use the index on its partition key.
enum class KeyAccess : std::uint8_t {
    none,     // they read the queue in claim order, whatever the key
    one_key,  // they read the jobs of the key Parameter::key
    null_key, // they read the jobs without a key
    each_key, // they name the key themselves
};

struct TableColumn {
    std::string name;
    Role role = Role::data;
    bool generated = false;
    TimeFormat format = TimeFormat::timestamp; // as declared
    bool is_lease_start = false;
    bool may_be_missing = false;
    bool is_implicit = false; // see Table::implicit_header_column()
    TimeEncoding time = TimeEncoding::of(format);

    // The name under which the user declared the role.
    [[nodiscard]] std::string_view role_name() const noexcept {
        return is_lease_start ? "locked_at" : to_string(role);
    }
};

// A piece of a lock key: fixed text, or the name of a column.
struct KeyPart {
    std::string text;
    bool is_column = false;
};

// Whether the table looks like that of `rowq init`, whose column names then give their roles.
[[nodiscard]] bool is_standard_table(const auto& catalog) {
    return catalog.find("retry_after") != nullptr && catalog.find("failed_at") != nullptr &&
           catalog.find("errors") != nullptr;
}

class TableSpec {
public:
    explicit TableSpec(const Description& description);

    // What this object was made from, without any later change.
    [[nodiscard]] const Description& as_declared() const noexcept { return *declared_; }

    // The name as the user wrote it, such as "schema.table".
    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    [[nodiscard]] TableSpec named(std::string name) const;    // a copy with a different name
    [[nodiscard]] std::string_view schema() const noexcept;   // empty if the name is unqualified
    [[nodiscard]] std::string_view relation() const noexcept; // without the schema
    [[nodiscard]] ClaimStrategy strategy() const noexcept;
    [[nodiscard]] bool fifo() const noexcept { return fifo_; } // whether jobs form FIFO groups
    [[nodiscard]] FifoOrder fifo_order() const noexcept { return fifo_order_; }
    // Whether a FIFO group's head keeps its place while it is delayed, and whether also when dead.
    [[nodiscard]] bool strict_order() const noexcept { return fifo_order_ != FifoOrder::relaxed; }
    [[nodiscard]] bool dead_head_blocks() const noexcept {
        return fifo_order_ == FifoOrder::strict && has_dead_state();
    }

    // Whether one claim may take several jobs of a FIFO group, for a batch handler.
    [[nodiscard]] bool has_ordered_batches() const noexcept { return fifo_ && batches_; }
    void use_batches() noexcept { batches_ = true; }

    // The declared isolation level, if any.
    [[nodiscard]] std::optional<Isolation> isolation() const noexcept { return isolation_; }
    // True if jobs are claimed with row locks at an isolation level above READ COMMITTED.
    [[nodiscard]] bool locks_separately() const noexcept {
        return strategy() == ClaimStrategy::row_lock && isolation_ > Isolation::read_committed;
    }
    void set_isolation(Isolation level) noexcept { isolation_ = level; }

    [[nodiscard]] const AttemptLimits& attempt_limits() const noexcept { return attempt_limits_; }
    void set_attempt_limits(AttemptLimits limits) { attempt_limits_ = std::move(limits); }
    // Whether a claim counts an attempt, so that a crash uses one.
    [[nodiscard]] bool claims_count_attempts() const noexcept {
        return strategy() != ClaimStrategy::row_lock && has(Role::attempt);
    }

    // The only kinds that claims take; empty: all. Unlike the jobs that condition() leaves out,
    // those of other kinds keep their places in FIFO groups.
    [[nodiscard]] const std::vector<std::string>& claimed_kinds() const noexcept { return kinds_; }
    void claim_any_kind() noexcept { kinds_.clear(); }
    void claim_kinds(std::vector<std::string> kinds) { kinds_ = std::move(kinds); }
    // Likewise, the only job that claims take, whatever its due time.
    [[nodiscard]] const std::optional<Id>& only_job() const noexcept { return only_job_; }
    void claim_only(Id job) { only_job_ = std::move(job); }

    // A text that is the same for two subscriptions to one queue if they take the same jobs. Processes compare
    // its hash, also those of different releases, so keep it as it is.
    [[nodiscard]] std::string job_selection() const;

    // Removes the columns that may be missing and that `catalog` does not find. Adds the unique keys
    // of a standard table, because its description may date from before `rowq init` added them.
    void match_columns(const auto& catalog) {
        remove_columns([&](const TableColumn& column) {
            return column.may_be_missing && catalog.find(column.name) == nullptr;
        });
        if (!has(Role::kind)) kinds_.clear(); // no job has a kind
        if (catalog.find("unique_slot") == nullptr &&
            !has(Role::unique_slot)) { // an upgrade is halfway through
            remove_columns([](const auto& column) { return column.role == Role::unique_key; });
        } else if (!has(Role::unique_slot) && is_standard_table(catalog)) {
            add_column({"unique_key", Role::unique_key, true});
            add_column({"unique_slot", Role::unique_slot, true});
        }
    }

    // The value of the attempt column in a new job: 0 or 1.
    [[nodiscard]] int first_attempt() const noexcept { return first_attempt_; }

    // The lease length: the subscription's, or else the one declared with locked_at, or else 30 s.
    [[nodiscard]] std::chrono::milliseconds lease() const noexcept { return lease_; }
    [[nodiscard]] std::optional<std::chrono::milliseconds> declared_lease() const noexcept {
        return declared_lease_;
    }
    void set_lease(std::chrono::milliseconds length) noexcept;

    // Whether an expired lease stays valid while its worker holds an advisory lock on the job.
    [[nodiscard]] bool guards_leases() const noexcept { return guards_leases_; }
    void guard_leases() noexcept { guards_leases_ = true; }

    // How the column with this role stores times. The default encoding if there is no such column.
    [[nodiscard]] TimeEncoding time(Role role) const noexcept;
    // Records the precision that the catalog reports, if it is coarser than the declared one.
    void limit_precision(Role role, std::chrono::microseconds step) noexcept;

    // What the status column contains for `status`; NULL if the description gives no value.
    [[nodiscard]] const Value& value(Status status) const noexcept {
        return statuses_[static_cast<std::size_t>(status)];
    }
    [[nodiscard]] bool has(Status status) const noexcept {
        return !std::holds_alternative<Null>(value(status));
    }
    // All values that stand for `status`, starting with value(). Only `pending` can have several.
    [[nodiscard]] std::vector<Value> values(Status status) const;
    [[nodiscard]] bool has_several_pending() const noexcept { return !other_pending_.empty(); }
    // Whether a job with the dead status has its time in Role::processed_at, as a done one has.
    [[nodiscard]] bool dead_sets_processed_at() const noexcept {
        return has_finished_at_ && has(Status::dead);
    }
    [[nodiscard]] bool keeps_locked_at() const noexcept {
        return keeps_locked_at_ && has(Role::processed_at);
    }
    [[nodiscard]] std::optional<int> max_error_length() const noexcept { return max_error_length_; }
    // Whether the claim order has the largest values of this role first.
    [[nodiscard]] bool descends(Role role) const noexcept {
        return role == Role::priority && largest_priority_first_;
    }
    // Whether claims write the running status. Without a lease, nothing could undo it after a crash.
    [[nodiscard]] bool writes_running() const noexcept {
        return has(Status::running) && has(Role::locked_until);
    }
    [[nodiscard]] bool keeps_done_jobs() const noexcept {
        return has(Role::status) || has(Role::processed_at);
    }
    // Whether a job can be marked as dead where it is, without a dead-letter queue or table.
    [[nodiscard]] bool has_dead_state() const noexcept {
        return has(Status::dead) || has(Role::failed_at);
    }
    [[nodiscard]] bool records_failures() const noexcept {
        return has(Role::errors) || has(Role::last_error);
    }
    // The columns by which an index can skip done and dead jobs. Empty if the table keeps neither.
    // Omits failed_at if dead_head_blocks(), because claims then have to find the dead jobs.
    [[nodiscard]] std::vector<Role> finish_markers() const;

    // The role that orders jobs of equal priority: order_by, due_at or id.
    [[nodiscard]] Role order_role() const noexcept {
        return strict_order() && order_role_ == Role::due_at ? Role::id : order_role_;
    }
    [[nodiscard]] bool sorts_by_priority() const noexcept {
        return has(Role::priority) && !strict_order();
    }
    [[nodiscard]] bool declares_order_by_due_time() const noexcept {
        return declares_order_ && order_role_ == Role::due_at;
    }
    [[nodiscard]] bool declares_order() const noexcept { return declares_order_; }

    // The queue to which rows with a NULL queue belong. Empty if they belong to none.
    [[nodiscard]] const std::string& null_queue() const noexcept { return null_queue_; }

    // Whether a claim can see that a job's previous lease expired, which suggests a crash.
    [[nodiscard]] bool has_crash_marker() const noexcept {
        return strategy() == ClaimStrategy::lease && has(Role::attempt);
    }

    // True if the table is in a distributed schema of Citus, whose node may not be the server that rowq
    // is connected to.
    [[nodiscard]] bool is_distributed() const noexcept { return is_distributed_; }
    void make_distributed() noexcept { is_distributed_ = true; }

    // True if the table has a partition key.
    [[nodiscard]] bool keyed() const noexcept { return has(Role::partition_key); }
    // Whether claims can leave out some keys, such as paused ones. Otherwise that takes another plan.
    [[nodiscard]] bool excludes_keys() const noexcept {
        return keyed() && (fifo_ || has_custom_claim_ || has_excluded_keys_);
    }
    [[nodiscard]] TableSpec with_excluded_keys() const {
        TableSpec table = *this;
        table.has_excluded_keys_ = true;
        return table;
    }
    // Whether the partition keys take turns; see Subscription::fair().
    [[nodiscard]] bool fair() const noexcept { return fair_; }
    void make_fair() noexcept { fair_ = true; }

    // A copy whose claim index is the one that has the partition key after the queue.
    [[nodiscard]] TableSpec with_key_access(KeyAccess access) const;
    [[nodiscard]] KeyAccess key_access() const noexcept { return key_access_; }
    [[nodiscard]] bool reads_by_key() const noexcept { return key_access_ != KeyAccess::none; }
    // Whether statements step through the values of the last of indexed_queue_columns().
    [[nodiscard]] bool scans_fifo_groups() const noexcept {
        return all_fifo_groups_ || reads_by_key();
    }

    // The declared order. Order by key changes the roles, and so waits for order_by_key().
    [[nodiscard]] Ordering ordering() const noexcept { return ordering_.value_or(Ordering::none); }
    void set_ordering(Ordering order) noexcept;

    // Makes each partition key in the subscription's queue a FIFO group, and reads all these
    // groups. The key column takes over Role::queue; queue_column() returns the original queue
    // column.
    void order_by_key(FifoOrder order = FifoOrder::relaxed);
    [[nodiscard]] bool ordered_by_key() const noexcept { return ordered_by_key_; }
    // The column that is matched against the subscription's queue name. Empty if the subscription
    // reads the whole table.
    [[nodiscard]] const std::string& filter_column() const noexcept { return filter_column_; }
    // After order_by_key(), the original queue column if the subscription filters on it. Otherwise
    // null.
    [[nodiscard]] const std::string* queue_column() const noexcept {
        return ordered_by_key_ && !filter_column_.empty() ? &filter_column_ : nullptr;
    }
    // The columns with which an index finds a queue or FIFO group.
    [[nodiscard]] std::vector<std::string> indexed_queue_columns() const;

    // True if dead letters move to another queue of this table, false if they move to another
    // table.
    [[nodiscard]] bool moves_dead_letters_to_queue() const noexcept {
        return ordered_by_key_ ? queue_column() != nullptr : has(Role::queue);
    }

    // True if the subscription reads all FIFO groups instead of one.
    [[nodiscard]] bool all_fifo_groups() const noexcept { return all_fifo_groups_; }
    void read_all_fifo_groups() noexcept {
        all_fifo_groups_ = true;
        filter_column_.clear();
    }

    // The SQL condition of the table's `where` and, in a subscription, of CustomSql::where too. May
    // be empty.
    [[nodiscard]] const std::string& condition() const noexcept { return condition_; }
    void set_condition(std::string condition) { condition_ = std::move(condition); }

    // Custom SQL expressions, with a {lock} placeholder, that replace the server's advisory lock
    // functions. Empty: use the server's.
    struct KeyLock {
        std::string lock;
        std::string unlock;
    };
    [[nodiscard]] const KeyLock& key_lock() const noexcept { return key_lock_; }
    void set_key_lock(KeyLock custom) { key_lock_ = std::move(custom); }

    // Whether claims take only the jobs that CustomSql::claim has chosen, in its order.
    [[nodiscard]] bool has_custom_claim() const noexcept { return has_custom_claim_; }
    void use_custom_claim() noexcept { has_custom_claim_ = true; }

    // Declares that the handler's data comes from a custom `fetch` statement instead of this table.
    // fetched() then lists the columns expected from that statement.
    void use_custom_fetch();
    [[nodiscard]] const std::vector<TableColumn>& fetched() const noexcept { return fetched_; }

    [[nodiscard]] std::optional<IdFormat> id_format() const noexcept { return id_format_; }
    [[nodiscard]] bool has_binary_ids() const noexcept { return id_format_ == binary_uuid; }

    // Whether handlers get the whole row as JSON in place of the payload.
    [[nodiscard]] bool row_json() const noexcept { return row_json_; }
    // Set when a subscription with header columns or row_json opens. Otherwise null.
    [[nodiscard]] const std::shared_ptr<const JsonColumns>& json_columns() const noexcept {
        return json_columns_;
    }
    void set_json_columns(JsonColumns columns) {
        json_columns_ = std::make_shared<const JsonColumns>(std::move(columns));
    }

    // Finds a column's main role: its entries for header_column and order_by come last.
    [[nodiscard]] const TableColumn* find_named(std::string_view name) const noexcept;
    [[nodiscard]] bool is_header_column(std::string_view name) const noexcept;
    [[nodiscard]] const TableColumn* find(Role role) const noexcept;
    [[nodiscard]] bool has(Role role) const noexcept {
        return roles_[static_cast<std::size_t>(role)];
    }
    [[nodiscard]] const std::string& column(Role role) const; // throws if no column has the role
    [[nodiscard]] const std::vector<TableColumn>& columns() const noexcept { return columns_; }
    [[nodiscard]] const std::vector<KeyPart>& lock_key() const noexcept { return lock_key_; }
    void set_lock_key(std::string_view key); // a valid template, such as "job-{id}"
    // Row mode: the columns that a Row is read from, in the order of the description.
    [[nodiscard]] const std::vector<std::string>& row_columns() const noexcept {
        return row_columns_;
    }

private:
    void add_column(TableColumn column);
    void remove_columns(const auto& predicate) {
        std::erase_if(columns_, predicate);
        index_roles();
    }
    void index_roles() noexcept;

    std::shared_ptr<const Description> declared_;
    std::string name_;
    std::optional<IdFormat> id_format_;
    bool row_json_ = false;
    std::shared_ptr<const JsonColumns> json_columns_;
    std::vector<TableColumn> columns_;
    // The roles of columns_, because has() is asked several times for each job.
    std::bitset<static_cast<std::size_t>(Role::data) + 1> roles_;
    std::vector<std::string> row_columns_;
    std::vector<TableColumn> fetched_;
    std::string condition_;
    KeyLock key_lock_;
    std::string filter_column_;
    std::vector<KeyPart> lock_key_;
    std::optional<Ordering> ordering_;
    bool fifo_ = false;
    bool batches_ = false;
    FifoOrder fifo_order_ = FifoOrder::relaxed;
    std::optional<Isolation> isolation_;
    std::array<Value, 4> statuses_; // indexed by Status
    std::string null_queue_;
    std::optional<std::chrono::milliseconds> declared_lease_;
    std::chrono::milliseconds lease_{};
    Role order_role_ = Role::id;
    bool declares_order_ = false;
    int first_attempt_ = 1;
    bool largest_priority_first_ = false;
    bool keeps_locked_at_ = false;
    bool has_finished_at_ = false;
    std::optional<int> max_error_length_;
    std::vector<Value> other_pending_;
    AttemptLimits attempt_limits_;
    std::vector<std::string> kinds_;
    std::optional<Id> only_job_;
    bool all_fifo_groups_ = false;
    bool has_custom_claim_ = false;
    bool has_excluded_keys_ = false;
    bool ordered_by_key_ = false;
    bool fair_ = false;
    bool guards_leases_ = false;
    bool is_distributed_ = false;
    KeyAccess key_access_ = KeyAccess::none;
};

} // namespace rowq::detail
