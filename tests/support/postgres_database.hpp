// A PostgreSQL database of the test's own.
#pragma once

#include "support/databases.hpp"

namespace rowq::test {

[[nodiscard]] std::unique_ptr<TestDatabase> make_postgres_database();

// Opens a direct libpq session to `url`.
[[nodiscard]] std::unique_ptr<Session> connect_to_postgres(const std::string& url);

} // namespace rowq::test
