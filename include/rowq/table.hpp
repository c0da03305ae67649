// Describes a table that the user owns: which column plays which role.
#pragma once

#include <rowq/detail/description.hpp>
#include <rowq/error.hpp>
#include <rowq/isolation.hpp>

#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

namespace rowq {

/// Marks a column that the database fills: inserts leave it out unless PushOptions give a value for it.
struct Generated {
    explicit Generated() = default;
};
inline constexpr Generated generated{};

/// In place of a group's name: all groups of a table, each in its order. See Broker::subscribe().
struct FifoAll {
    explicit FifoAll() = default;
};
inline constexpr FifoAll fifo_all{};

namespace detail {

[[noreturn]] inline void throw_refusal(
    std::string_view table, std::string_view column, const char* rule) {
    std::string text;
    if (!column.empty()) text.append("column \"").append(column).append("\": ");
    throw Error(ErrorCode::invalid_config, text + rule).at(table, "");
}

// Never returns. A constant that breaks a rule stops the compiler at a comparison that no constant can hold: its message shows
// both operands, so it says what was given and which rule that breaks.
constexpr void refuse(
    std::string_view table, std::string_view column, std::string_view given, const char* rule) {
    if (!std::is_constant_evaluated() || given.data() < rule) throw_refusal(table, column, rule);
}
constexpr void refuse_column(std::string_view table, std::string_view column, const char* rule) {
    refuse(table, column, column, rule);
}

constexpr void set_table(Description& d, std::string_view name) {
    if (name.empty()) refuse(name, "", name, "a table needs a name");
    if (!d.table.fits(name))
        refuse(name.substr(0, 64), "", name, "the name of the table is too long for any database");
    std::size_t dots = 0;
    bool empty_part = name.front() == '.' || name.back() == '.';
    for (std::size_t i = 0; i < name.size(); ++i) {
        if (name[i] == '\0') refuse(name.substr(0, i), "", name, "a name cannot hold a zero byte");
        if (name[i] != '.') continue;
        ++dots;
        if (i > 0 && name[i - 1] == '.') empty_part = true;
    }
    if (dots > 1) refuse(name, "", name, "the name of a table has at most two parts: schema.table");
    if (empty_part) refuse(name, "", name, "a part of the name of the table is empty");
    d.table.assign(name);
}

inline constexpr const char* fifo_with_partition_key =
    "a partition key and fifo exclude each other: a group in order runs one row at a time, whatever its key";

constexpr void add_column(Description& d, Role role, std::string_view name, bool by_database) {
    const std::string_view table = d.table.view();
    if (name.empty()) refuse_column(table, name, "a column needs a name");
    if (!Column{}.name.fits(name))
        refuse_column(
            table, name.substr(0, 64), "the name of the column is too long for any database");
    for (const char c : name) {
        if (c == '\0') refuse(table, "", name, "a name cannot hold a zero byte");
    }
    for (std::size_t i = 0; i < d.count; ++i) {
        if (d.columns[i].name.view() == name)
            refuse_column(table, name, "the column is named twice");
        if (role != Role::data && d.columns[i].role == role)
            refuse_column(table, name, "the role is given twice");
    }
    if (role == Role::partition_key && d.fifo) refuse_column(table, name, fifo_with_partition_key);
    if (role == Role::locked_until && d.lock_key.size > 0)
        refuse_column(table, name, "a table has one form, either locked_until or lock_key");
    if (d.count == Description::max_columns)
        refuse_column(table, name, "a description holds at most 48 columns");
    Column& column = d.columns[d.count++];
    column.name.assign(name);
    column.role = role;
    column.generated = by_database;
}

// A key with that column in it keeps the group's rows apart.
inline constexpr const char* fifo_with_key =
    "a lock key and fifo exclude each other: put the column of the group into the key";

// What another level shows of a group may be older than what its last row has left there, or may never be.
inline constexpr const char* fifo_isolation =
    "a claim from groups in order sees all that was committed before and nothing else: with fifo, the isolation level is read_committed";

constexpr bool keeps_order(const Description& d) {
    return !d.isolation || *d.isolation == Isolation::read_committed;
}

constexpr void set_fifo(Description& d) {
    const std::string_view table = d.table.view();
    bool has_queues = false;
    for (std::size_t i = 0; i < d.count; ++i) {
        has_queues |= d.columns[i].role == Role::queue;
        if (d.columns[i].role == Role::partition_key)
            refuse(table, "", "fifo", fifo_with_partition_key);
    }
    if (!has_queues)
        refuse(table, "", "fifo", "fifo orders the rows of a group: name its column first");
    if (d.lock_key.size > 0) refuse(table, "", "fifo", fifo_with_key);
    if (!keeps_order(d)) refuse(table, "", "fifo", fifo_isolation);
    d.fifo = true;
}

constexpr void set_isolation(Description& d, Isolation level) {
    if (d.isolation) refuse(d.table.view(), "", "isolation", "the isolation level is given twice");
    d.isolation = level;
    if (d.fifo && !keeps_order(d)) refuse(d.table.view(), "", "isolation", fifo_isolation);
}

constexpr void set_lock_key(Description& d, std::string_view text) {
    const std::string_view table = d.table.view();
    if (d.fifo) refuse(table, "", text, fifo_with_key);
    if (text.empty()) refuse(table, "", text, "a lock key needs a text");
    if (d.lock_key.size > 0) refuse(table, "", text, "the lock key is given twice");
    if (!d.lock_key.fits(text))
        refuse(table, "", text, "the text of a lock key holds at most 512 bytes");
    for (std::size_t i = 0; i < d.count; ++i) {
        if (d.columns[i].role == Role::locked_until)
            refuse(table, "", text, "a table has one form, either locked_until or lock_key");
    }
    bool open = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] == '\0') refuse(table, "", text, "a lock key cannot hold a zero byte");
        if (text[i] == '{' && open)
            refuse(table, "", text, "the lock key opens a brace inside braces");
        if (text[i] == '}' && !open)
            refuse(table, "", text, "the lock key closes a brace that is not open");
        if (text[i] == '}' && text[i - 1] == '{')
            refuse(table, "", text, "the lock key has braces without a column");
        if (text[i] == '{') open = true;
        if (text[i] == '}') open = false;
    }
    if (open) refuse(table, "", text, "the lock key leaves a brace open");
    d.lock_key.assign(text);
}

template <class Row, class MembersClass>
constexpr void check_member() {
    static_assert(
        !std::is_void_v<Row>,
        "only row mode binds columns to members: begin with rowq::table<Row>(...)");
    static_assert(
        std::is_void_v<Row> || std::is_base_of_v<MembersClass, Row>,
        "the member belongs to another type than the one that the table's handler takes");
}

} // namespace detail

/// A table description, in *payload mode* (Row = void: the handler takes the decoded payload) or in *row mode* (the handler takes
/// a Row, filled from its data columns). Built by rowq::table() and the members below, each of which returns a new description.
/// A value without pointers: copy it, keep it as a constant or build it at run time from any text. A rule that is broken stops the
/// compiler in a constant, with a message that shows what was given and the rule, and throws Error `invalid_config` with the same text at
/// run time. Safe to read from any thread.
template <class Row, class... Members>
class Table {
public:
    using row_type = Row;
    static constexpr bool row_mode = !std::is_void_v<Row>;

    /// @internal
    constexpr Table(detail::Description description, std::tuple<Members...> members)
        : description_(description), members_(members) {}

    /// A subscription reads the rows whose column holds its name. Without: the table is one queue.
    [[nodiscard]] constexpr Table queue(std::string_view column) const {
        return with(detail::Role::queue, column, false);
    }
    /// @copydoc group
    [[nodiscard]] constexpr Table queue(std::string_view column, Generated) const {
        return with(detail::Role::queue, column, true);
    }

    /// At most one row of a group in work, strictly in claim order, across all brokers and hosts whose description says so. The head is the
    /// group's first row that is not finished: while it is in work or not yet due, nothing else of the group is claimed. Comes after group();
    /// not with lock_key().
    [[nodiscard]] constexpr Table fifo() const {
        Table next = *this;
        detail::set_fifo(next.description_);
        return next;
    }

    /// The isolation level of settlements and, in the row lock form, of the transaction that holds a row in work. Claims of the other forms always
    /// run at READ COMMITTED. Once; with fifo() only read_committed. PostgreSQL has no read_uncommitted, SQLite only serializable. Default: READ
    /// COMMITTED; for handlers with a Tx& in the row lock form on PostgreSQL, the user's default_transaction_isolation.
    [[nodiscard]] constexpr Table isolation(Isolation level) const {
        Table next = *this;
        detail::set_isolation(next.description_, level);
        return next;
    }

    /// An integer; rows with a smaller one are claimed first.
    [[nodiscard]] constexpr Table priority(std::string_view column) const {
        return with(detail::Role::priority, column, false);
    }
    /// @copydoc priority
    [[nodiscard]] constexpr Table priority(std::string_view column, Generated) const {
        return with(detail::Role::priority, column, true);
    }

    /// An instant before which the row is not due: delayed delivery and delayed retry.
    [[nodiscard]] constexpr Table retry_after(std::string_view column) const {
        return with(detail::Role::retry_after, column, false);
    }
    /// @copydoc retry_after
    [[nodiscard]] constexpr Table retry_after(std::string_view column, Generated) const {
        return with(detail::Role::retry_after, column, true);
    }

    /// An integer that starts at 1 and counts attempts; NULL counts as 1. Needed for Subscription::max_attempts.
    [[nodiscard]] constexpr Table attempt(std::string_view column) const {
        return with(detail::Role::attempt, column, false);
    }
    /// @copydoc attempt
    [[nodiscard]] constexpr Table attempt(std::string_view column, Generated) const {
        return with(detail::Role::attempt, column, true);
    }

    /// A nullable instant: the lease's end. Selects the lease form.
    [[nodiscard]] constexpr Table locked_until(std::string_view column) const {
        return with(detail::Role::locked_until, column, true);
    }

    /// A nullable instant: ack marks the row instead of deleting it.
    [[nodiscard]] constexpr Table processed_at(std::string_view column) const {
        return with(detail::Role::processed_at, column, true);
    }

    /// Rows of a subscription that hold the same run one at a time and in claim order, those of other keys beside them: within one broker. A row
    /// with NULL waits for none. Any type whose text tells keys apart. Not with fifo(). In row mode give the member, too.
    [[nodiscard]] constexpr Table partition_key(std::string_view column) const {
        static_assert(
            !row_mode,
            "in row mode the partition key is part of the row: bind it to a member with partition_key(column, &Row::member)");
        return with(detail::Role::partition_key, column, false);
    }
    /// @copydoc partition_key
    [[nodiscard]] constexpr Table partition_key(std::string_view column, Generated) const {
        static_assert(
            !row_mode,
            "in row mode the partition key is part of the row: bind it to a member with partition_key(column, &Row::member)");
        return with(detail::Role::partition_key, column, true);
    }
    /// @copydoc partition_key
    template <class M, class R>
    [[nodiscard]] constexpr auto partition_key(std::string_view column, M R::*member) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::partition_key, column, member, false);
    }
    /// @copydoc partition_key
    template <class M, class R>
    [[nodiscard]] constexpr auto partition_key(
        std::string_view column, M R::*member, Generated) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::partition_key, column, member, true);
    }

    /// A JSON object with the delivery's headers.
    [[nodiscard]] constexpr Table headers(std::string_view column) const {
        return with(detail::Role::headers, column, false);
    }
    /// @copydoc headers
    [[nodiscard]] constexpr Table headers(std::string_view column, Generated) const {
        return with(detail::Role::headers, column, true);
    }

    /// What the handler takes, encoded by the subscription's codec: a text, JSON or bytes column. Payload mode only.
    [[nodiscard]] constexpr Table payload(std::string_view column) const {
        static_assert(
            !row_mode,
            "in row mode the handler takes the row, which has no payload: bind the column to a member with column()");
        return with(detail::Role::payload, column, false);
    }

    /// Binds a data column to a member of Row. Row mode only. Member types: bool, integers, floating point numbers, std::string, Bytes,
    /// Timestamp, Value, those with a ColumnCodec, and std::optional of these for nullable columns.
    template <class M, class R>
    [[nodiscard]] constexpr auto column(std::string_view name, M R::*member) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::data, name, member, false);
    }
    /// @copydoc column
    template <class M, class R>
    [[nodiscard]] constexpr auto column(std::string_view name, M R::*member, Generated) const {
        detail::check_member<Row, R>();
        return bind(detail::Role::data, name, member, true);
    }

    /// Selects the advisory lock form: rows whose rendered keys are equal go into work one at a time, across tables too.
    /// @param text the key with column placeholders, as in "accounts-{account}"; at most 512 bytes. NULL counts as empty text.
    [[nodiscard]] constexpr Table lock_key(std::string_view text) const {
        Table next = *this;
        detail::set_lock_key(next.description_, text);
        return next;
    }

    /// @internal
    [[nodiscard]] constexpr const detail::Description& description() const noexcept {
        return description_;
    }
    /// @internal
    [[nodiscard]] constexpr const std::tuple<Members...>& members() const noexcept {
        return members_;
    }

private:
    [[nodiscard]] constexpr Table with(
        detail::Role role, std::string_view column, bool by_database) const {
        Table next = *this;
        detail::add_column(next.description_, role, column, by_database);
        return next;
    }

    template <class Member>
    [[nodiscard]] constexpr auto bind(
        detail::Role role, std::string_view name, Member member, bool by_database) const {
        detail::Description next = description_;
        detail::add_column(next, role, name, by_database);
        return Table<Row, Members..., Member>(next, std::tuple_cat(members_, std::tuple(member)));
    }

    detail::Description description_;
    std::tuple<Members...> members_;
};

/// A table that still lacks its id, the one role that every table has.
template <class Row>
class TableWithoutId {
public:
    /// @internal
    constexpr explicit TableWithoutId(std::string_view name) {
        detail::set_table(description_, name);
    }

    /// The key: an integer, text or UUID column, unique and not null.
    [[nodiscard]] constexpr auto id(std::string_view column) const { return plain(column, false); }
    /// @copydoc id
    [[nodiscard]] constexpr auto id(std::string_view column, Generated) const {
        return plain(column, true);
    }
    /// The key, bound to a member of Row.
    template <class M, class R>
    [[nodiscard]] constexpr auto id(std::string_view column, M R::*member) const {
        return bound(column, member, false);
    }
    /// @copydoc id
    template <class M, class R>
    [[nodiscard]] constexpr auto id(std::string_view column, M R::*member, Generated) const {
        return bound(column, member, true);
    }

private:
    [[nodiscard]] constexpr detail::Description with_id(
        std::string_view column, bool by_database) const {
        detail::Description next = description_;
        detail::add_column(next, detail::Role::id, column, by_database);
        return next;
    }
    [[nodiscard]] constexpr auto plain(std::string_view column, bool by_database) const {
        static_assert(
            std::is_void_v<Row>,
            "in row mode the id is bound to a member of the row: .id(\"id\", &Row::id)");
        return Table<Row>(with_id(column, by_database), {});
    }
    template <class M, class R>
    [[nodiscard]] constexpr auto bound(
        std::string_view column, M R::*member, bool by_database) const {
        detail::check_member<Row, R>();
        return Table<Row, M R::*>(with_id(column, by_database), std::tuple(member));
    }

    detail::Description description_;
};

/// Starts a description in payload mode. @param name "table" or "schema.table"; quoted for you, case kept.
[[nodiscard]] constexpr TableWithoutId<void> table(std::string_view name) {
    return TableWithoutId<void>(name);
}

/// Starts a description in row mode: the handler takes a Row.
template <class Row>
[[nodiscard]] constexpr TableWithoutId<Row> table(std::string_view name) {
    return TableWithoutId<Row>(name);
}

} // namespace rowq
