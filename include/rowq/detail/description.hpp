// The data of a table description. It has a fixed size and no pointers, so the same builder works
// at compile time and at run time.
#pragma once

#include <rowq/isolation.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace rowq::detail {

/// The behaviour a column switches on. `data` is a row-mode column without a behaviour.
enum class Role : std::uint8_t {
    id,
    queue,
    priority,
    retry_after,
    attempt,
    locked_until,
    processed_at,
    partition_key,
    headers,
    payload,
    data,
};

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
};

struct Description {
    static constexpr std::size_t max_columns = 48;

    FixedText<257> table;    // one name, or schema.table
    FixedText<512> lock_key; // empty: no lock key
    bool fifo = false;
    std::optional<Isolation> isolation = {};
    std::array<Column, max_columns> columns{};
    std::size_t count = 0;
};

} // namespace rowq::detail
