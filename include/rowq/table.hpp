// Describes a table that the user owns: which column plays which role.
#pragma once

#include <rowq/column_options.hpp>
#include <rowq/detail/access.hpp>
#include <rowq/detail/description.hpp>
#include <rowq/error.hpp>
#include <rowq/table_options.hpp>

#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

namespace rowq {

/// Marks a column that the database fills. Inserts omit it unless PushOptions sets a value. The
/// queue column is the exception: publishers always write it.
struct Generated {
    explicit Generated() = default;
};
/// Pass as the last argument for a column that the database fills: `.id("id", rowq::generated)`.
inline constexpr Generated generated{};

/// The type of rowq::all_queues.
struct AllQueues {
    explicit AllQueues() = default;
};
/// Pass to Broker::subscribe() instead of a queue name to consume every FIFO group.
inline constexpr AllQueues all_queues{};

/// Precedes the name of a Table::implicit_header_column() if the job has a header of that name.
inline constexpr const char* column_header_prefix = "rowq-column-";

namespace detail {

[[noreturn]] inline void throw_invalid_table(
    std::string_view table, std::string_view column, const char* rule) {
    std::string text;
    if (!column.empty()) text.append("column \"").append(column).append("\": ");
    throw Error(ErrorCode::invalid_config, text + rule).at(table, "");
}

// Throws `invalid_config`. During constant evaluation, the comparison of unrelated pointers
// deliberately fails to compile. The diagnostic prints both operands, which shows the user the
// invalid value and the rule that it breaks.
constexpr void reject_table(
    std::string_view table, std::string_view column, std::string_view value, const char* rule) {
    if (!std::is_constant_evaluated() || value.data() < rule)
        throw_invalid_table(table, column, rule);
}
constexpr void reject_column(std::string_view table, std::string_view column, const char* rule) {
    reject_table(table, column, column, rule);
}

constexpr void set_table(Description& d, std::string_view name) {
    if (name.empty()) reject_table(name, "", name, "a table needs a name");
    if (!d.table.fits(name))
        reject_table(
            name.substr(0, 64), "", name, "the name of the table is too long for any database");
    std::size_t dots = 0;
    bool empty_part = name.front() == '.' || name.back() == '.';
    for (std::size_t i = 0; i < name.size(); ++i) {
        if (name[i] == '\0')
            reject_table(name.substr(0, i), "", name, "a name cannot hold a zero byte");
        if (name[i] != '.') continue;
        ++dots;
        if (i > 0 && name[i - 1] == '.') empty_part = true;
    }
    if (dots > 1)
        reject_table(name, "", name, "the name of a table has at most two parts: schema.table");
    if (empty_part) reject_table(name, "", name, "a part of the name of the table is empty");
    d.table.assign(name);
}

// Rejects a second role for a column, unless it makes a header of a value that describes the job.
constexpr void check_second_role(std::string_view table, std::string_view name, Role a, Role b) {
    if ((a == Role::header_column) == (b == Role::header_column))
        reject_column(table, name, "the column is named twice");
    const Role other = a == Role::header_column ? b : a;
    if (other != Role::id && other != Role::queue && other != Role::partition_key &&
        other != Role::priority && other != Role::created_at && other != Role::kind &&
        other != Role::data)
        reject_column(
            table, name, "a header column cannot hold the payload, the headers or the job's state");
}

constexpr void add_column(Description& d, Role role, std::string_view name, bool is_generated) {
    const std::string_view table = d.table.view();
    if (name.empty()) reject_column(table, name, "a column needs a name");
    if (!Column{}.name.fits(name))
        reject_column(
            table, name.substr(0, 64), "the name of the column is too long for any database");
    for (const char c : name) {
        if (c == '\0') reject_table(table, "", name, "a name cannot hold a zero byte");
    }
    for (std::size_t i = 0; i < d.count; ++i) {
        if (d.columns[i].name.view() == name)
            check_second_role(table, name, d.columns[i].role, role);
        if (role != Role::data && role != Role::header_column && d.columns[i].role == role)
            reject_column(table, name, "the role is given twice: another column has it");
    }
    if (role == Role::locked_until && d.lock_key.size > 0)
        reject_column(table, name, "choose one claim strategy: locked_until or lock_key");
    if (d.count == Description::max_columns)
        reject_column(table, name, "a table description holds at most 48 columns");
    Column& column = d.columns[d.count++];
    column.name.assign(name);
    column.role = role;
    column.generated = is_generated;
}

// The error for order by queue with lock_key(). It suggests a key that includes the queue column, because
// that also runs a queue's jobs one at a time.
inline constexpr const char* fifo_with_key =
    "a lock key and order by queue exclude each other: put the queue column into the key";

constexpr void set_order(Description& d, Ordering order) {
    d.order = order;
    if (!orders_by_queue(order)) return;
    const std::string_view table = d.table.view();
    bool has_queues = false;
    for (std::size_t i = 0; i < d.count; ++i) has_queues |= d.columns[i].role == Role::queue;
    if (!has_queues)
        reject_table(
            table, "", "order", "order by queue requires a queue column: declare it first");
    if (d.lock_key.size > 0) reject_table(table, "", "order", fifo_with_key);
}

constexpr void set_isolation(Description& d, Isolation level) {
    if (d.isolation)
        reject_table(d.table.view(), "", "isolation", "the isolation level is given twice");
    d.isolation = level;
}

constexpr void set_lock_key(Description& d, std::string_view text) {
    const std::string_view table = d.table.view();
    if (d.order && orders_by_queue(*d.order)) reject_table(table, "", text, fifo_with_key);
    if (text.empty()) reject_table(table, "", text, "a lock key cannot be empty");
    if (d.lock_key.size > 0) reject_table(table, "", text, "the lock key is given twice");
    if (!d.lock_key.fits(text))
        reject_table(table, "", text, "the text of a lock key holds at most 512 bytes");
    for (std::size_t i = 0; i < d.count; ++i) {
        if (d.columns[i].role == Role::locked_until)
            reject_table(table, "", text, "choose one claim strategy: locked_until or lock_key");
    }
    bool open = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] == '\0') reject_table(table, "", text, "a lock key cannot hold a zero byte");
        if (text[i] == '{' && open)
            reject_table(table, "", text, "the lock key opens a brace inside braces");
        if (text[i] == '}' && !open)
            reject_table(table, "", text, "the lock key closes a brace that is not open");
        if (text[i] == '}' && text[i - 1] == '{')
            reject_table(table, "", text, "the lock key has braces without a column");
        if (text[i] == '{') open = true;
        if (text[i] == '}') open = false;
    }
    if (open) reject_table(table, "", text, "the lock key leaves a brace open");
    d.lock_key.assign(text);
}

constexpr void add_time_column(Description& d, Role role, TimeColumn column, bool is_generated) {
    add_column(d, role, column.name, is_generated);
    d.columns[d.count - 1].format = column.format;
}

constexpr void set_locked_at(
    Description& d, TimeColumn column, std::optional<std::chrono::milliseconds> lease) {
    if (lease && *lease < std::chrono::seconds(1))
        reject_column(d.table.view(), column.name, "the lease must be at least 1 s");
    add_time_column(d, Role::locked_until, column, true);
    d.columns[d.count - 1].is_lease_start = true;
    d.lease = lease;
}

constexpr void check_distinct(
    const Description& d, std::string_view column, const StatusCode& code,
    const std::optional<StatusCode>& other) {
    if (other && other->number == code.number && other->text.view() == code.text.view())
        reject_column(d.table.view(), column, "two statuses have the same value");
}

constexpr void set_status(Description& d, std::string_view column, const StatusValues& values) {
    add_column(d, Role::status, column, false);
    const auto set = [&](std::optional<StatusCode>& target,
                         const std::optional<StatusValue>& given) {
        if (!given) return;
        const StatusCode code = Access::description(*given);
        if (code.kind == StatusCode::too_long)
            reject_column(d.table.view(), column, "a status value holds at most 64 bytes");
        for (const auto& other : d.statuses) check_distinct(d, column, code, other);
        for (const auto& other : d.other_pending) check_distinct(d, column, code, other);
        target = std::optional(code);
    };
    const std::array<std::optional<StatusValue>, 4> all{
        values.pending.first, values.running, values.done, values.dead};
    for (std::size_t i = 0; i < all.size(); ++i) set(d.statuses[i], all[i]);
    for (std::size_t i = 0; i < d.other_pending.size(); ++i)
        set(d.other_pending[i], values.pending.others[i]);
}

// Sets an option that takes text. `rule` says that it may be set once, and how long it may be.
template <std::size_t Capacity>
constexpr void set_text(
    const Description& d, FixedText<Capacity>& option, std::string_view text, const char* rule) {
    if (option.size > 0 || text.empty() || !option.fits(text))
        reject_table(d.table.view(), "", text, rule);
    option.assign(text);
}
constexpr void set_filter(Description& d, std::string_view condition) {
    set_text(d, d.filter, condition, "where takes one condition of 1 to 1,024 bytes");
}
constexpr void set_order_by(Description& d, std::string_view column) {
    set_text(d, d.order_by, column, "order_by takes one column name of 1 to 128 bytes");
}
constexpr void set_null_queue(Description& d, std::string_view queue) {
    set_text(d, d.null_queue, queue, "null_queue takes one queue name of 1 to 128 bytes");
}

template <class Row, class MembersClass>
constexpr void check_member() {
    static_assert(
        !std::is_void_v<Row>,
        "only row mode binds columns to members: begin with rowq::table<Row>(...)");
    static_assert(
        std::is_void_v<Row> || std::is_base_of_v<MembersClass, Row>,
        "the member belongs to another type, not to the table's row type");
}

} // namespace detail

/// Describes which column of a table plays which role.
///
/// In *payload mode* (Row = void) the handler takes the decoded payload. In *row mode* it takes a
/// Row filled from the bound columns. Start with rowq::table(); each method returns a new
/// description.
///
/// An invalid constexpr description fails to compile, showing the value and the rule it breaks. At
/// run time, the methods throw Error `invalid_config` with the same text.
///
/// @par Lifetime
/// A description copies every name passed to it and can itself be copied freely.
/// @par Thread safety
/// Safe to read from any thread.
template <class Row, class... Members>
class Table {
public:
    /// The struct that handlers take in row mode; void in payload mode.
    using row_type = Row;
    /// True in row mode, false in payload mode.
    static constexpr bool row_mode = !std::is_void_v<Row>;

    /// Sets the column that holds each job's queue name. Without it, the table is a single queue.
    [[nodiscard]] constexpr Table queue(std::string_view column) const {
        return with(detail::Role::queue, column, false);
    }
    /// Equivalent to queue(column), because publishers always write the queue name.
    [[nodiscard]] constexpr Table queue(std::string_view column, Generated) const {
        return with(detail::Role::queue, column, true);
    }

    /// Sets the column that names each job's kind; see Kinds. Its values are read as text, and NULL
    /// or an empty text means no kind. A push without a kind uses the column's default.
    [[nodiscard]] constexpr Table kind(std::string_view column) const {
        return with(detail::Role::kind, column, true);
    }

    /// Sets which jobs run one after another. All subscriptions to a queue must use the same order,
    /// which register_table() enforces for FIFO groups. The last call counts.
    /// @param ordering For order by queue, call queue() first. Default: Ordering::none.
    [[nodiscard]] constexpr Table order(Ordering ordering) const {
        Table next = *this;
        detail::set_order(next.description_, ordering);
        return next;
    }

    /// Sets the isolation level of settlements and of the transaction that holds a row lock. Lease
    /// and advisory claims always use READ COMMITTED. Call at most once.
    ///
    /// @param level PostgreSQL lacks read_uncommitted, and SQLite has only serializable. On a
    ///   server, FIFO groups with row locks require read_committed. Default: read_committed, except that
    ///   handlers with a Tx& under row locks on PostgreSQL use `default_transaction_isolation`.
    [[nodiscard]] constexpr Table isolation(Isolation level) const {
        Table next = *this;
        detail::set_isolation(next.description_, level);
        return next;
    }

    /// Sets the integer priority column. Lower values are claimed first.
    [[nodiscard]] constexpr Table priority(std::string_view column) const {
        return with(detail::Role::priority, column, false);
    }
    /// Like priority(column), but a push without a priority uses the column's default.
    [[nodiscard]] constexpr Table priority(std::string_view column, Generated) const {
        return with(detail::Role::priority, column, true);
    }
    /// Like priority(column), but larger values are claimed first.
    [[nodiscard]] constexpr Table priority(std::string_view column, LargestFirst) const {
        Table next = priority(column);
        next.description_.largest_priority_first = true;
        return next;
    }
    /// Like priority(column, generated), but larger values are claimed first.
    [[nodiscard]] constexpr Table priority(std::string_view column, LargestFirst, Generated) const {
        Table next = priority(column, generated);
        next.description_.largest_priority_first = true;
        return next;
    }

    /// Sets the timestamp column that holds the due time. Enables scheduled jobs and backoff.
    [[nodiscard]] constexpr Table due_at(TimeColumn column) const {
        return with(detail::Role::due_at, column, false);
    }
    /// Like due_at(column), but a push without a due time uses the column's default.
    [[nodiscard]] constexpr Table due_at(TimeColumn column, Generated) const {
        return with(detail::Role::due_at, column, true);
    }

    /// Sets the integer column that counts attempts from 1. NULL counts as 1. Without it,
    /// Subscription::max_attempts() counts in memory.
    [[nodiscard]] constexpr Table attempt(std::string_view column) const {
        return with(detail::Role::attempt, column, false);
    }
    /// Like attempt(column), but new jobs get the column's default, which should be 1.
    [[nodiscard]] constexpr Table attempt(std::string_view column, Generated) const {
        return with(detail::Role::attempt, column, true);
    }
    /// Sets an integer column that is 0 in a new job. Delivery::attempt() still counts from 1.
    [[nodiscard]] constexpr Table attempt(std::string_view column, FromZero) const {
        Table next = attempt(column);
        next.description_.first_attempt = 0;
        return next;
    }

    /// Sets the nullable timestamp column for the lease expiry, and selects the lease strategy.
    [[nodiscard]] constexpr Table locked_until(TimeColumn column) const {
        return with(detail::Role::locked_until, column, true);
    }

    /// Sets a nullable timestamp column that an ack fills in instead of deleting the row.
    [[nodiscard]] constexpr Table processed_at(TimeColumn column) const {
        return with(detail::Role::processed_at, column, true);
    }

    /// Like processed_at(), which it replaces, but also set when a job gets the dead status().
    [[nodiscard]] constexpr Table finished_at(TimeColumn column) const {
        Table next = processed_at(column);
        next.description_.has_finished_at = true;
        return next;
    }

    /// Sets a time column that records when a job's latest attempt was claimed. Renewals leave it
    /// alone, and it never decides whether a job runs. A lease claim writes it at once; other
    /// strategies write it with the outcome. Publishers omit it.
    [[nodiscard]] constexpr Table started_at(TimeColumn column) const {
        return with(detail::Role::started_at, column, true);
    }

    /// Sets the nullable column for the start of a lease, and selects the lease strategy. Use it
    /// instead of locked_until(). Each renewal moves the start forward.
    ///
    /// @param lease How long a lease lasts, at least 1 s. The table does not store this, so all of
    ///   its consumers must use the same length. Default: BrokerOptions::lease (30 s).
    [[nodiscard]] constexpr Table locked_at(
        TimeColumn column, std::optional<std::chrono::milliseconds> lease = {}) const {
        Table next = *this;
        detail::set_locked_at(next.description_, column, lease);
        return next;
    }
    /// Like locked_at(column, lease), but an ack does not clear the column or locked_by(), for
    /// programs that would take such a row for a queued job. A status() implies this.
    [[nodiscard]] constexpr Table locked_at(
        TimeColumn column, std::optional<std::chrono::milliseconds> lease, KeepAfterAck) const {
        Table next = locked_at(column, lease);
        next.description_.keeps_locked_at = true;
        return next;
    }

    /// Sets a nullable column for the worker that has leased the job: "host:pid", or the process id
    /// in an integer column. In a table with a status(), it also records who finished the job.
    /// It needs a lease column, unless that status has no value for running jobs.
    [[nodiscard]] constexpr Table locked_by(std::string_view column) const {
        return with(detail::Role::locked_by, column, true);
    }

    /// Sets the column that holds each job's state. Only pending jobs are claimed, and an ack sets
    /// the status instead of deleting the row.
    /// @param values For example `{.pending = "new", .done = "sent", .dead = "failed"}`.
    [[nodiscard]] constexpr Table status(
        std::string_view column, const StatusValues& values) const {
        Table next = *this;
        detail::set_status(next.description_, column, values);
        return next;
    }

    /// Sets a nullable time column that marks dead jobs. Rows in which it is set never run.
    [[nodiscard]] constexpr Table failed_at(TimeColumn column) const {
        return with(detail::Role::failed_at, column, true);
    }

    /// Sets a text column that receives the message of a job's latest failure. The message is
    /// cut to 2,000 bytes or to the length of the column.
    /// @param max_length A further limit in characters, such as that of a CHECK constraint; at least 1.
    [[nodiscard]] constexpr Table last_error(
        std::string_view column, std::optional<int> max_length = {}) const {
        if (max_length && *max_length < 1)
            detail::reject_column(
                description_.table.view(), column, "max_length must be at least 1");
        Table next = with(detail::Role::last_error, column, true);
        next.description_.max_error_length = max_length;
        return next;
    }

    /// Sets a JSON column (`jsonb` on PostgreSQL) that keeps a job's last 10 failures, oldest
    /// first, as an array of objects with `attempt`, `time`, `worker` and `message`. Publishers
    /// omit the column, so it must be nullable or have a default.
    [[nodiscard]] constexpr Table errors(std::string_view column) const {
        return with(detail::Role::errors, column, true);
    }

    /// Sets a time column that publishers fill with the time of the push. Its value must never
    /// change, because settlements use it to tell a job from a later one that has reused its id.
    [[nodiscard]] constexpr Table created_at(TimeColumn column) const {
        return with(detail::Role::created_at, column, false);
    }
    /// Like created_at(column), but new jobs get the column's default.
    [[nodiscard]] constexpr Table created_at(TimeColumn column, Generated) const {
        return with(detail::Role::created_at, column, true);
    }

    /// Sets the nullable column for PushOptions::unique_key: text, or `varbinary(255)`
    /// on MySQL and MariaDB. The table also needs a nullable `bigint` column named `unique_slot`
    /// and a unique index; see docs/guides/unique-jobs.md. Workers refuse a description that
    /// omits them.
    [[nodiscard]] constexpr Table unique_key(std::string_view column) const {
        return with(detail::Role::unique_key, column, true)
            .with(detail::Role::unique_slot, "unique_slot", true);
    }

    /// Restricts rowq to the rows that meet an SQL condition, such as `kind = 'email'`. Other rows
    /// are not claimed, counted, listed, redriven or purged. Call at most once.
    /// @param condition At most 1,024 bytes, without parameters or table-qualified column names.
    [[nodiscard]] constexpr Table where(std::string_view condition) const {
        Table next = *this;
        detail::set_filter(next.description_, condition);
        return next;
    }

    /// Claims due jobs of equal priority in ascending order of this column, then of their id.
    /// @param column An integer, time or text column, which may have another role too. Default: the
    ///   due_at() column, if there is one.
    [[nodiscard]] constexpr Table order_by(std::string_view column) const {
        Table next = *this;
        detail::set_order_by(next.description_, column);
        return next;
    }

    /// Assigns rows whose queue() column is NULL to the queue `name`. Otherwise they never run.
    /// Claims then cannot use an index on the queue column. Not supported for FIFO groups.
    [[nodiscard]] constexpr Table null_queue(std::string_view name) const {
        Table next = *this;
        detail::set_null_queue(next.description_, name);
        return next;
    }

    /// Sets the partition key column, which names each job's tenant or entity for order by key,
    /// fairness and limits per key.
    ///
    /// The jobs of a key run side by side, unless you set an order().
    ///
    /// Keys of any type are compared as text. In row mode, also pass the member.
    /// With order by queue, the key serves only limits and handlers.
    [[nodiscard]] constexpr Table partition_key(std::string_view column) const {
        static_assert(
            !row_mode,
            "in row mode the partition key is part of the row: bind it to a member with partition_key(column, &Row::member)");
        return with(detail::Role::partition_key, column, false);
    }
    /// Like partition_key(column), but a push without a key uses the column's default.
    [[nodiscard]] constexpr Table partition_key(std::string_view column, Generated) const {
        static_assert(
            !row_mode,
            "in row mode the partition key is part of the row: bind it to a member with partition_key(column, &Row::member)");
        return with(detail::Role::partition_key, column, true);
    }
    /// Like partition_key(column), and binds the column to a member of Row.
    template <class M, class R>
    [[nodiscard]] constexpr auto partition_key(std::string_view column, M R::*member) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::partition_key, column, member, false);
    }
    /// Binds a partition key column that the database fills. Publishers ignore the member.
    template <class M, class R>
    [[nodiscard]] constexpr auto partition_key(
        std::string_view column, M R::*member, Generated) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::partition_key, column, member, true);
    }

    /// Sets the column that holds the job's headers as a JSON object.
    [[nodiscard]] constexpr Table headers(std::string_view column) const {
        return with(detail::Role::headers, column, false);
    }
    /// Like headers(column), but a push without headers uses the column's default.
    [[nodiscard]] constexpr Table headers(std::string_view column, Generated) const {
        return with(detail::Role::headers, column, true);
    }

    /// Adds a column to Delivery::headers() under its own name, unless it is NULL. In a push, the
    /// header of that name fills the column. May be repeated, and needs no headers() column.
    /// @param column May also be the id, queue, kind, partition key, priority, created_at or order_by
    ///   column, or be bound to a member.
    [[nodiscard]] constexpr Table header_column(std::string_view column) const {
        return with(detail::Role::header_column, column, true);
    }

    /// Like header_column(), for code that reads a column on behalf of any application, as a relay
    /// does. If a job has a header with the column's name, that header stays. The column's header then
    /// starts with rowq::column_header_prefix, and is "" for NULL. A job cannot forge that header.
    [[nodiscard]] constexpr Table implicit_header_column(std::string_view column) const {
        Table next = header_column(column);
        next.description_.columns[next.description_.count - 1].is_implicit = true;
        return next;
    }

    /// Gives handlers a JSON object of all columns in place of the payload. Subscriptions then need
    /// no payload() column. They read the list of columns at startup. Payload mode only; cannot be
    /// combined with CustomSql::fetch. Publishers are not affected.
    [[nodiscard]] constexpr Table row_json() const {
        static_assert(!row_mode, "row_json() replaces the payload: begin with rowq::table(name)");
        Table next = *this;
        next.description_.row_json = true;
        return next;
    }

    /// Sets the text, JSON or binary column that holds the encoded payload. Payload mode only.
    /// If it may be NULL, use std::optional<T> as the job type of handlers and publishers.
    [[nodiscard]] constexpr Table payload(std::string_view column) const {
        static_assert(
            !row_mode,
            "in row mode the handler takes the row, which has no payload: bind the column to a member with column()");
        return with(detail::Role::payload, column, false);
    }

    /// Binds a data column to a member of Row. Row mode only.
    /// @param member A bool, integer, floating point number, std::string, Bytes, Timestamp, Value
    ///   or type with a ColumnCodec. Wrap it in std::optional for a nullable column.
    template <class M, class R>
    [[nodiscard]] constexpr auto column(std::string_view name, M R::*member) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::data, name, member, false);
    }
    /// Binds a data column that the database fills. Publishers ignore the member.
    template <class M, class R>
    [[nodiscard]] constexpr auto column(std::string_view name, M R::*member, Generated) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::data, name, member, true);
    }

    /// Selects the advisory strategy. Jobs with equal keys run one at a time, even across tables.
    /// @param text A key template with column placeholders, such as "accounts-{account}". At most
    ///   512 bytes. A NULL column expands to empty text.
    [[nodiscard]] constexpr Table lock_key(std::string_view text) const {
        Table next = *this;
        detail::set_lock_key(next.description_, text);
        return next;
    }

private:
    friend struct detail::Access;

    constexpr explicit Table(
        const detail::Description& description, std::tuple<Members...> members = {})
        : description_(description), members_(members) {}

    [[nodiscard]] constexpr Table with(
        detail::Role role, TimeColumn column, bool is_generated) const {
        Table next = *this;
        detail::add_time_column(next.description_, role, column, is_generated);
        return next;
    }

    template <class Member>
    [[nodiscard]] constexpr auto bind(
        detail::Role role, std::string_view name, Member member, bool is_generated) const {
        detail::Description next = description_;
        detail::add_column(next, role, name, is_generated);
        return detail::Access::make<Table<Row, Members..., Member>>(
            next, std::tuple_cat(members_, std::tuple(member)));
    }

    detail::Description description_;
    std::tuple<Members...> members_;
};

/// The first step of a table description. Call id() on it to get a Table.
template <class Row>
class TableWithoutId {
public:
    /// Equivalent to rowq::table<Row>(name).
    constexpr explicit TableWithoutId(std::string_view name) {
        detail::set_table(description_, name);
    }

    /// Sets the id column: a unique, non-null integer, text or UUID.
    [[nodiscard]] constexpr auto id(std::string_view column) const {
        return unbound_id(column, false);
    }
    /// Sets an id column whose values the database assigns.
    [[nodiscard]] constexpr auto id(std::string_view column, Generated) const {
        return unbound_id(column, true);
    }
    /// Sets an id column of UUIDs. Publishers generate an ascending one (version 7) for each job,
    /// unless PushOptions::columns sets it.
    /// @param format rowq::uuid or rowq::binary_uuid.
    [[nodiscard]] constexpr auto id(std::string_view column, IdFormat format) const {
        return with_format(format).unbound_id(column, false);
    }
    /// Sets the id column and binds it to a member of Row.
    template <class M, class R>
    [[nodiscard]] constexpr auto id(std::string_view column, M R::*member) const {
        return bound_id(column, member, false);
    }
    /// Binds an id column whose values the database assigns. Publishers ignore the member.
    template <class M, class R>
    [[nodiscard]] constexpr auto id(std::string_view column, M R::*member, Generated) const {
        return bound_id(column, member, true);
    }
    /// Binds an id column of UUIDs to a member that holds them as text. Publishers generate a
    /// UUID if the member is empty.
    template <class M, class R>
    [[nodiscard]] constexpr auto id(std::string_view column, M R::*member, IdFormat format) const {
        return with_format(format).bound_id(column, member, false);
    }

private:
    [[nodiscard]] constexpr TableWithoutId with_format(IdFormat format) const {
        TableWithoutId next = *this;
        next.description_.id_format = std::optional(format);
        return next;
    }
    [[nodiscard]] constexpr detail::Description with_id(
        std::string_view column, bool is_generated) const {
        detail::Description next = description_;
        detail::add_column(next, detail::Role::id, column, is_generated);
        return next;
    }
    [[nodiscard]] constexpr auto unbound_id(std::string_view column, bool is_generated) const {
        static_assert(
            std::is_void_v<Row>,
            "in row mode the id must be bound to a member of the row: .id(\"id\", &Row::id)");
        return detail::Access::make<Table<Row>>(with_id(column, is_generated));
    }
    template <class M, class R>
    [[nodiscard]] constexpr auto bound_id(
        std::string_view column, M R::*member, bool is_generated) const {
        detail::check_member<Row, R>();
        return detail::Access::make<Table<Row, M R::*>>(
            with_id(column, is_generated), std::tuple(member));
    }

    detail::Description description_;
};

/// Starts a description in payload mode.
/// @param name "table" or "schema.table". rowq quotes the name and preserves its case.
[[nodiscard]] constexpr TableWithoutId<void> table(std::string_view name) {
    return TableWithoutId<void>(name);
}

/// Starts a description in row mode: the handler takes a Row.
template <class Row>
[[nodiscard]] constexpr TableWithoutId<Row> table(std::string_view name) {
    return TableWithoutId<Row>(name);
}

} // namespace rowq
