// Fixture for CLI tests: a database set up by `rowq init`, for each claim strategy.
#pragma once

#include "cli/program.hpp"
#include "support/databases.hpp"
#include "support/eventually.hpp"
#include "support/matrix.hpp"
#include "support/required.hpp"
#include "support/sqlite_files.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

namespace rowq::test {

class CliTest : public testing::TestWithParam<Case> {
protected:
    void SetUp() override {
        const Server server = GetParam().server;
        ROWQ_SKIP_IF(missing(server));
        database_ = make_database(server);
        // On SQLite, make_database() has created the file, which every command except init
        // requires.
        const auto init = run("rowq init --claim " + strategy_option());
        ASSERT_EQ(init.status, 0) << init.err;
    }

    [[nodiscard]] std::string strategy_option() const {
        return GetParam().strategy == ClaimStrategy::lease      ? "lease"
               : GetParam().strategy == ClaimStrategy::row_lock ? "row-lock"
                                                                : "advisory --lock-key 'job-{id}'";
    }
    // Returns the --lock-key option that `rowq work` needs for advisory locks.
    [[nodiscard]] std::string key() const {
        return GetParam().strategy == ClaimStrategy::advisory ? " --lock-key 'job-{id}' " : " ";
    }
    [[nodiscard]] std::string work(const std::string& options) const {
        return "rowq work --poll-interval 20ms" + key() + options;
    }

    [[nodiscard]] std::unique_ptr<Program> start(const std::string& command_line) const {
        return std::make_unique<Program>(
            command_line, std::vector<std::string>{"ROWQ_DB=" + database_->url()},
            folder.path().string());
    }
    [[nodiscard]] Ended run(const std::string& command_line) const {
        return start(command_line)->wait();
    }
    [[nodiscard]] TestDatabase& database() { return *database_; }
    [[nodiscard]] Session& session() { return database_->session(); }
    [[nodiscard]] std::unique_ptr<Session> another_session() const { return database_->connect(); }
    [[nodiscard]] std::vector<std::string> lines(const std::string& file) const {
        std::ifstream in(folder / file);
        std::vector<std::string> all;
        for (std::string line; std::getline(in, line);) all.push_back(line);
        return all;
    }
    [[nodiscard]] bool eventually_says(const std::string& file, std::size_t count) const {
        return eventually([&] { return lines(file).size() >= count; });
    }

    // Waits for `words` to appear in the file `log`, to which the test must redirect stderr.
    [[nodiscard]] bool eventually_logs(const std::string& words) const {
        return eventually([&] {
            const auto log = lines("log");
            return std::any_of(log.begin(), log.end(), [&](const std::string& line) {
                return line.find(words) != std::string::npos;
            });
        });
    }

    // Expects every process whose pid is listed in `file` to exit.
    void expect_eventually_gone(const std::string& file) const {
        for (const std::string& process : lines(file)) {
            const auto pid = static_cast<pid_t>(std::stol(process));
            EXPECT_TRUE(eventually([&] { return kill(pid, 0) != 0; })) << "it still runs";
        }
    }

    TemporaryFolder folder;

private:
    std::unique_ptr<TestDatabase> database_;
};

} // namespace rowq::test
