// Measures query cost as SQLite VM steps, on all connections opened while a SqliteSteps exists.
#pragma once

#include <sqlite3.h>

#include <atomic>

namespace rowq::test {

class SqliteSteps {
public:
    SqliteSteps() { sqlite3_auto_extension(reinterpret_cast<void (*)()>(&attach)); }
    ~SqliteSteps() { sqlite3_cancel_auto_extension(reinterpret_cast<void (*)()>(&attach)); }
    SqliteSteps(const SqliteSteps&) = delete;
    SqliteSteps& operator=(const SqliteSteps&) = delete;

    [[nodiscard]] static long long count() noexcept { return steps; }

private:
    static int attach(sqlite3* db, char**, const void*) {
        return sqlite3_trace_v2(
            db, SQLITE_TRACE_PROFILE,
            [](unsigned, void*, void* statement, void*) {
                steps += sqlite3_stmt_status(
                    static_cast<sqlite3_stmt*>(statement), SQLITE_STMTSTATUS_VM_STEP, 1);
                return 0;
            },
            nullptr);
    }
    static inline std::atomic<long long> steps{0};
};

} // namespace rowq::test
