// A server of the test's own, which it may crash.
#pragma once

#include "support/databases.hpp"
#include "support/paths.hpp"
#include "support/sqlite_files.hpp"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <stdexcept>
#include <string>

namespace rowq::test {

// While this object exists, make_database() uses its server instead of the shared one.
class PrivateServer {
public:
    // `with_pgbouncer` also starts a PgBouncer in front of it.
    explicit PrivateServer(Server server, bool with_pgbouncer = false)
        : name_(to_string(server)), variable_("ROWQ_TEST_") {
        for (const char c : name_) variable_ += static_cast<char>(c - 'a' + 'A');
        const char* const common = std::getenv(variable_.c_str());
        if (common != nullptr) common_ = common;
        ::unsetenv(variable_.c_str());
        if (with_pgbouncer) name_ += " pgbouncer";
        exports_ = servers("start");
        ::setenv(variable_.c_str(), exported(variable_).c_str(), 1);
    }
    ~PrivateServer() {
        static_cast<void>(servers("stop"));
        ::setenv(variable_.c_str(), common_.c_str(), 1);
    }
    PrivateServer(const PrivateServer&) = delete;
    PrivateServer& operator=(const PrivateServer&) = delete;

    // Crashes the server and returns once it has restarted.
    void crash() const { static_cast<void>(servers("crash")); }

    [[nodiscard]] std::string pgbouncer_url() const { return exported("ROWQ_TEST_PGBOUNCER"); }

private:
    [[nodiscard]] std::string exported(const std::string& variable) const {
        const std::string begin = "export " + variable + "='";
        const auto line = exports_.find(begin);
        if (line == std::string::npos)
            throw std::runtime_error("no " + name_ + " server of one's own");
        const auto from = line + begin.size();
        return exports_.substr(from, exports_.find('\'', from) - from);
    }

    // Runs tools/servers and returns its output.
    [[nodiscard]] std::string servers(const std::string& command) const {
        const std::string line = "ROWQ_TEST_PGBOUNCER= ROWQ_SERVERS='" + name_ + "' '" +
                                 source_folder() + "/tools/servers' " + command + " '" +
                                 folder_.path().string() + "'";
        const std::unique_ptr<std::FILE, int (*)(std::FILE*)> pipe(
            ::popen(line.c_str(), "r"), ::pclose);
        std::string text;
        std::array<char, 1'024> part{};
        while (pipe && std::fgets(part.data(), part.size(), pipe.get()) != nullptr)
            text += part.data();
        return text;
    }

    TemporaryFolder folder_;
    std::string name_;
    std::string variable_;
    std::string common_;
    std::string exports_; // what `tools/servers start` has printed
};

} // namespace rowq::test
