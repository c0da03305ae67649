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
    explicit PrivateServer(Server server) : name_(to_string(server)), variable_("ROWQ_TEST_") {
        for (const char c : name_) variable_ += static_cast<char>(c - 'a' + 'A');
        const char* const common = std::getenv(variable_.c_str());
        if (common != nullptr) common_ = common;
        ::unsetenv(variable_.c_str());
        const std::string printed = servers("start");
        const std::string begin = "export " + variable_ + "='";
        const auto url = printed.find(begin);
        if (url == std::string::npos)
            throw std::runtime_error("no " + name_ + " server of one's own");
        const auto from = url + begin.size();
        ::setenv(
            variable_.c_str(), printed.substr(from, printed.find('\'', from) - from).c_str(), 1);
    }
    ~PrivateServer() {
        static_cast<void>(servers("stop"));
        ::setenv(variable_.c_str(), common_.c_str(), 1);
    }
    PrivateServer(const PrivateServer&) = delete;
    PrivateServer& operator=(const PrivateServer&) = delete;

    // Crashes the server and returns once it has restarted.
    void crash() const { static_cast<void>(servers("crash")); }

private:
    // Runs tools/servers and returns its output.
    [[nodiscard]] std::string servers(const std::string& command) const {
        const std::string line = "ROWQ_SERVERS=" + name_ + " '" + source_folder() +
                                 "/tools/servers' " + command + " '" + folder_.path().string() +
                                 "'";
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
};

} // namespace rowq::test
