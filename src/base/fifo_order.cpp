// Converts FIFO orders to and from their names.
#include <rowq/fifo_order.hpp>

#include <array>
#include <cstddef>

namespace rowq {

std::string_view to_string(FifoOrder order) noexcept {
    static constexpr std::array<std::string_view, 3> names{"relaxed", "strict", "strict-skip-dead"};
    return names.at(static_cast<std::size_t>(order));
}

std::optional<FifoOrder> parse_fifo_order(std::string_view name) noexcept {
    for (const auto order : {FifoOrder::relaxed, FifoOrder::strict, FifoOrder::strict_skip_dead}) {
        if (to_string(order) == name) return order;
    }
    return std::nullopt;
}

} // namespace rowq
