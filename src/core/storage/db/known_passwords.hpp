// The database passwords that this process has used, which mask_passwords() keeps out of what rowq stores.
#pragma once

#include <string_view>

namespace rowq::detail::db {

// Thread safe. Short-lived tokens displace the password that has been unused for longest.
void remember_password(std::string_view password);

} // namespace rowq::detail::db
