#include "core/model/lifecycle/incarnation.hpp"

#include "core/foundation/base/stable_hash.hpp"

#include <fmt/format.h>

namespace rowq::detail::lifecycle {

std::string stored_incarnation(std::string_view created_at) {
    return created_at.empty() ? "" : fmt::format("{:x}", stable_hash({created_at}));
}

} // namespace rowq::detail::lifecycle
