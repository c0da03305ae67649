// Skips tests whose prerequisites are missing. Tests are skipped for no other reason.
#pragma once

#include "support/databases.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <optional>
#include <string>

// If `reason` has a value, skips the test, or fails it under ROWQ_REQUIRE=all. Use ROWQ_CASES
// instead to exclude databases or claim strategies that a test does not apply to.
#define ROWQ_SKIP_IF(reason)                                                                       \
    if (const std::optional<std::string> rowq_reason = (reason)) {                                 \
        if (rowq::test::all_required()) FAIL() << *rowq_reason;                                    \
        GTEST_SKIP() << *rowq_reason;                                                              \
    }

namespace rowq::test {

// A reason for ROWQ_SKIP_IF.
[[nodiscard]] inline std::optional<std::string> missing_pgbouncer() {
    if (std::getenv("ROWQ_TEST_PGBOUNCER") != nullptr) return std::nullopt;
    return "no PgBouncer: set ROWQ_TEST_PGBOUNCER, or run under `tools/servers run --`";
}

} // namespace rowq::test
