// Measures CPU time, which depends less on other machine load than elapsed time does.
#pragma once

#include "support/databases.hpp"

#include <string>

namespace rowq::bench {

struct CpuTime {
    double client = 0; // microseconds
    double server = 0;
};

// Measures the CPU time of this process and of the database server since construction. Server time
// is zero if the server is remote or its process id cannot be read.
class CpuTimer {
public:
    explicit CpuTimer(test::TestDatabase& database);

    // Returns the CPU time used. On PostgreSQL, first waits for newly opened sessions to end.
    [[nodiscard]] CpuTime elapsed();

private:
    test::TestDatabase& database_;
    std::string server_; // id of the server's main process; empty if unknown
    long long sessions_ = 0;
    CpuTime before_;
};

} // namespace rowq::bench
