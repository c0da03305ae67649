// Reads CPU time from the kernel. PostgreSQL's time is that of the postmaster's children, which the
// kernel reports only after they exit. MariaDB and MySQL each run as a single process.
#include "harness/cpu_time.hpp"

#include "support/eventually.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <exception>
#include <fstream>
#include <sstream>
#include <string>
#include <thread>

namespace rowq::bench {

namespace {

double microseconds(const timeval& time) {
    return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_usec);
}

double time_of_server(const std::string& process) {
    std::ifstream file("/proc/" + process + "/stat");
    std::string text;
    std::getline(file, text);
    const bool postgres = text.find("(postgres)") != std::string::npos;
    if (!postgres && text.find("(mysqld)") == std::string::npos &&
        text.find("(mariadbd)") == std::string::npos)
        return 0; // the server is not a local process
    std::istringstream fields(text.substr(text.find(')') + 2));
    std::string skipped;
    for (int field = 3; field < (postgres ? 16 : 14); ++field) fields >> skipped;
    double user = 0;
    double system = 0;
    fields >> user >> system;
    return (user + system) * 1e6 / static_cast<double>(sysconf(_SC_CLK_TCK));
}

double time_of_process() {
    rusage usage{};
    getrusage(RUSAGE_SELF, &usage);
    return microseconds(usage.ru_utime) + microseconds(usage.ru_stime);
}

long long sessions_of(test::TestDatabase& database) {
    return database.session().number(
        "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()");
}

} // namespace

CpuTimer::CpuTimer(test::TestDatabase& database) : database_(database) {
    if (database.postgres()) {
        try {
            server_ = database.session().one(
                "SELECT split_part(pg_read_file('postmaster.pid'), chr(10), 1)");
            sessions_ = sessions_of(database);
        } catch (const std::exception&) {
            server_.clear(); // not a superuser
        }
    }
    if (database.server() == test::Server::mariadb || database.server() == test::Server::mysql)
        std::ifstream(database.session().one("SELECT @@pid_file")) >> server_;
    before_ = {time_of_process(), time_of_server(server_)};
}

CpuTime CpuTimer::elapsed() {
    const double client = time_of_process() - before_.client;
    if (server_.empty()) return {client, 0};
    if (!database_.postgres()) return {client, time_of_server(server_) - before_.server};
    static_cast<void>(test::eventually([&] { return sessions_of(database_) <= sessions_; }));
    std::this_thread::sleep_for(std::chrono::milliseconds(50)); // lets the backend processes exit
    return {client, time_of_server(server_) - before_.server};
}

} // namespace rowq::bench
