// Holds any table description, for programs that choose a table at run time.
#pragma once

#include <rowq/detail/access.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/detail/columns.hpp>
#include <rowq/table.hpp>
#include <rowq/table_options.hpp>

#include <any>
#include <functional>
#include <string_view>
#include <type_traits>
#include <vector>

namespace rowq {

namespace detail {

// Converts between a row struct and the values of its bound columns.
template <class Row>
struct RowMapper {
    std::function<Row(std::vector<Value>&)> read;
    std::function<std::vector<Value>(const Row&)> write;
};

} // namespace detail

/// A copy of a payload-mode or row-mode Table whose row type is known only at run time.
///
/// Broker::subscribe() and Publisher accept it like a Table. They throw Error `invalid_config` if
/// the job type is not the table's row type or, in payload mode, has no codec.
///
/// @par Thread safety
/// Safe to read from any thread.
class ROWQ_API AnyTable {
public:
    /// Copies a table description.
    template <class Row, class... Members>
    AnyTable(const Table<Row, Members...>& table)
        : description_(detail::Access::description(table)) {
        if constexpr (!std::is_void_v<Row>) {
            const auto members = detail::Access::members(table);
            row_mapper_ = detail::RowMapper<Row>{
                [members](std::vector<Value>& values) {
                    return detail::read_row<Row>(members, values);
                },
                [members](const Row& row) { return detail::write_row(members, row); }};
        }
    }

    /// Returns the table's name. The view is valid as long as this object.
    [[nodiscard]] std::string_view name() const noexcept { return description_.table.view(); }

    /// True if handlers take a row struct, false if they take a decoded payload.
    [[nodiscard]] bool row_mode() const noexcept { return row_mapper_.has_value(); }

    /// Returns the name of the first column with this role, or an empty view if there is none. The
    /// view is valid as long as this object.
    [[nodiscard]] std::string_view column(Role role) const noexcept;

    /// True if a column has this role.
    [[nodiscard]] bool has(Role role) const noexcept { return !column(role).empty(); }

    /// True if the column is declared with Table::header_column().
    [[nodiscard]] bool is_header_column(std::string_view column_name) const;

    /// Returns the claim strategy that the columns and the lock key select.
    [[nodiscard]] ClaimStrategy claim() const;

    /// Returns the condition of Table::where(), or an empty view. It is valid as long as this object.
    [[nodiscard]] std::string_view where() const noexcept { return description_.filter.view(); }

    /// Returns the value of Table::order().
    [[nodiscard]] Ordering order() const noexcept {
        return description_.order.value_or(Ordering::none);
    }

    /// True if Table::order() was called, even with Ordering::none.
    [[nodiscard]] bool has_order() const noexcept { return description_.order.has_value(); }

    /// True if the role is one that every standard table offers, whether or not its jobs use it.
    [[nodiscard]] bool is_optional(Role role) const noexcept {
        for (std::size_t i = 0; i < description_.count; ++i) {
            if (description_.columns[i].role == role) return description_.columns[i].may_be_missing;
        }
        return false;
    }

    /// True if a job can be marked as dead in place, by `failed_at` or a dead status.
    [[nodiscard]] bool has_dead_state() const;

    /// True if an ack marks the row instead of deleting it.
    [[nodiscard]] bool keeps_done_jobs() const;

    /// Returns a Table, from which a variant can be built: `any.to_table().row_json()`.
    /// @throws Error `invalid_config` in row mode.
    [[nodiscard]] Table<void> to_table() const;

private:
    friend struct detail::Access;

    detail::Description description_;
    std::any row_mapper_; // a RowMapper<Row>, or empty in payload mode
};

/// A Table or an AnyTable.
template <class T>
concept TableDescription = std::is_convertible_v<const T&, AnyTable>;

} // namespace rowq
