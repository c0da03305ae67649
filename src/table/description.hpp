// A table description as the rooms read it: a role asked for, a column told.
#pragma once

#include <rowq/detail/description.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail {

// How a row is held while it is in work.
enum class ClaimStrategy : std::uint8_t { row_lock, lease, advisory };
[[nodiscard]] std::string_view to_string(
    ClaimStrategy strategy) noexcept; // "row lock", "lease", "advisory lock"
[[nodiscard]] std::string_view to_string(Role role) noexcept; // "retry_after"

// Row mode: whether a column of that role is bound to a member.
[[nodiscard]] constexpr bool in_row(Role role) noexcept {
    return role == Role::id || role == Role::partition_key || role == Role::data;
}

struct TableColumn {
    std::string name;
    Role role = Role::data;
    bool generated = false;
};

// A piece of a lock key: fixed text, or the name of a column.
struct KeyPart {
    std::string text;
    bool is_column = false;
};

class Table {
public:
    explicit Table(const Description& description);

    [[nodiscard]] const std::string& name() const noexcept {
        return name_;
    }                                                         // as written: "schema.table"
    [[nodiscard]] Table named(std::string name) const;        // another table with the same columns
    [[nodiscard]] std::string_view schema() const noexcept;   // empty: none given
    [[nodiscard]] std::string_view relation() const noexcept; // without the schema
    [[nodiscard]] ClaimStrategy strategy() const noexcept;
    [[nodiscard]] bool fifo() const noexcept { return fifo_; } // the groups are

    // Empty: none is declared.
    [[nodiscard]] std::optional<Isolation> isolation() const noexcept { return isolation_; }
    // Whether the transaction that holds a row in work is kept apart from others further than READ COMMITTED does.
    [[nodiscard]] bool keeps_apart() const noexcept {
        return strategy() == ClaimStrategy::row_lock && isolation_ > Isolation::read_committed;
    }
    void isolate(Isolation level) noexcept { isolation_ = level; }

    // Whether a claim can see that a job's previous lease expired, which is evidence of a crash. FIFO
    // claims cannot, because they clear expired leases first.
    [[nodiscard]] bool has_crash_marker() const noexcept {
        return strategy() == ClaimStrategy::lease && has(Role::attempt) && !fifo();
    }

    // Rows of one partition key run one at a time.
    [[nodiscard]] bool keyed() const noexcept { return has(Role::partition_key); }

    // Fifo, with the partition keys of the group that the subscription names as its groups, and reads them all.
    void order_by_key();
    [[nodiscard]] bool ordered_by_key() const noexcept { return ordered_by_key_; }
    // The column that holds what a subscription names. Empty: it reads the whole table.
    [[nodiscard]] const std::string& named_column() const noexcept { return named_column_; }
    // The same where partition keys are the groups, else null.
    [[nodiscard]] const std::string* queue_column() const noexcept {
        return ordered_by_key_ && !named_column_.empty() ? &named_column_ : nullptr;
    }
    // Else to another table.
    [[nodiscard]] bool moves_dead_letters_to_queue() const noexcept {
        return ordered_by_key_ ? queue_column() != nullptr : has(Role::queue);
    }

    // Whether a subscription reads them all.
    [[nodiscard]] bool all_groups() const noexcept { return all_groups_; }
    void read_all_groups() noexcept {
        all_groups_ = true;
        named_column_.clear();
    }

    // What a row must meet beside all else to count as unfinished, in SQL; empty: nothing.
    [[nodiscard]] const std::string& condition() const noexcept { return condition_; }
    void narrow(std::string condition) { condition_ = std::move(condition); }

    // Expressions of the user's in place of the server's functions for locks, with {lock} in them; empty: the server's.
    struct KeyLock {
        std::string lock;
        std::string unlock;
    };
    [[nodiscard]] const KeyLock& key_lock() const noexcept { return key_lock_; }
    void lock_by(KeyLock own) { key_lock_ = std::move(own); }

    // What handlers get does not stand in the table: its columns are those of another statement.
    void fetch_apart();
    [[nodiscard]] const std::vector<TableColumn>& fetched() const noexcept { return fetched_; }

    [[nodiscard]] const TableColumn* find(Role role) const noexcept;
    [[nodiscard]] bool has(Role role) const noexcept { return find(role) != nullptr; }
    [[nodiscard]] const std::string& column(Role role) const; // the role must play
    [[nodiscard]] const std::vector<TableColumn>& columns() const noexcept { return columns_; }
    [[nodiscard]] const std::vector<KeyPart>& lock_key() const noexcept { return lock_key_; }
    // Row mode: the columns that a Row is read from, in the order of the description.
    [[nodiscard]] const std::vector<std::string>& row_columns() const noexcept {
        return row_columns_;
    }

private:
    std::string name_;
    std::vector<TableColumn> columns_;
    std::vector<std::string> row_columns_;
    std::vector<TableColumn> fetched_;
    std::string condition_;
    KeyLock key_lock_;
    std::string named_column_;
    std::vector<KeyPart> lock_key_;
    bool fifo_ = false;
    std::optional<Isolation> isolation_;
    bool all_groups_ = false;
    bool ordered_by_key_ = false;
};

} // namespace rowq::detail
