#include "engine/history/incarnation.hpp"

#include "engine/claim/file_lock/file_lock_claims.hpp"

#include <fmt/format.h>

namespace rowq::detail::history {

std::string stored_incarnation(std::string_view created_at) {
    return created_at.empty() ? "" : fmt::format("{:x}", claim::lock_number({created_at}));
}

} // namespace rowq::detail::history
