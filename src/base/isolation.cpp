// Converts isolation levels to their names.
#include <rowq/isolation.hpp>

#include <array>
#include <cstddef>

namespace rowq {

std::string_view to_string(Isolation level) noexcept {
    static constexpr std::array<std::string_view, 4> names{
        "read_uncommitted", "read_committed", "repeatable_read", "serializable"};
    return names.at(static_cast<std::size_t>(level));
}

} // namespace rowq
