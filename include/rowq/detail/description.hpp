// The data of a table description. It has a fixed size and no pointers, so the same builder works
// at compile time and at run time.
#pragma once

#include <rowq/table_options.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace rowq::detail {

using rowq::Role;

/// A fixed-capacity string with inline storage.
template <std::size_t Capacity>
struct FixedText {
    std::array<char, Capacity> bytes{};
    std::size_t size = 0;

    [[nodiscard]] constexpr std::string_view view() const noexcept { return {bytes.data(), size}; }
    [[nodiscard]] constexpr bool fits(std::string_view text) const noexcept {
        return text.size() <= Capacity;
    }
    constexpr void assign(std::string_view text) noexcept {
        for (size = 0; size < text.size(); ++size) bytes[size] = text[size];
    }
};

struct Column {
    // The database's own length limit is checked when a subscription opens.
    FixedText<128> name;
    Role role = Role::data;
    bool generated = false;
    TimeFormat format = TimeFormat::timestamp;
    bool is_lease_start = false;   // declared as locked_at
    bool may_be_missing = false;   // a standard table works without it
    bool infers_generated = false; // TOML omits `generated`, so `rowq push` asks the catalog
    bool is_implicit = false;      // see Table::implicit_header_column()
};

enum class Status : std::uint8_t { pending, running, done, dead };

// A value of the status column.
struct StatusCode {
    enum Kind : std::uint8_t { string, integer, boolean, too_long };
    Kind kind = string;
    FixedText<64> text;
    std::int64_t number = 0;
};

inline constexpr std::size_t max_pending_values = 6;

struct Description {
    static constexpr std::size_t max_columns = 48;

    FixedText<257> table;      // one name, or schema.table
    FixedText<512> lock_key;   // empty: no lock key
    FixedText<1024> filter;    // the SQL condition of where(); empty: none
    FixedText<128> order_by;   // empty: the default order
    FixedText<128> null_queue; // the queue of rows whose queue is NULL; empty: none
    std::array<std::optional<StatusCode>, 4> statuses{}; // indexed by Status
    std::optional<std::chrono::milliseconds> lease = {}; // declared with locked_at
    int first_attempt = 1;                               // the attempt column's value in a new job
    std::optional<Ordering> order = {};
    std::optional<Isolation> isolation = {};
    std::optional<IdFormat> id_format = {};
    bool row_json = false;
    std::array<std::optional<StatusCode>, max_pending_values - 1> other_pending{};
    bool largest_priority_first = false;
    bool keeps_locked_at = false;
    bool has_text_payload = false; // a standard table without StandardTableOptions::binary_payload
    bool has_finished_at = false;  // Role::processed_at is declared as finished_at
    std::optional<int> max_error_length = {};
    std::array<Column, max_columns> columns{};
    std::size_t count = 0;
};

} // namespace rowq::detail
