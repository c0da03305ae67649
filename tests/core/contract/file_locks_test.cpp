// File locks for SQLite: within a process, between processes, and when the holder is killed or
// suspended.
#include "core/storage/db/ofd_file_locks.hpp"
#include "core/storage/db/sqlite/shared_file.hpp"
#include "support/child.hpp"
#include "support/sqlite_files.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <limits>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;
using detail::db::FileLock;
using detail::db::OfdFileLocks;

class FileLocks : public testing::Test {
protected:
    TemporaryFolder folder;
    std::string path = folder / "app.db";
    std::string url = "sqlite:" + path;
    DatabasePtr database = open_file(path);

    // Retries the lock for up to 30 s, because the kernel does not free a killed process's locks
    // immediately.
    std::optional<FileLock> hold_soon(std::uint64_t number) {
        const auto until = std::chrono::steady_clock::now() + 30s;
        std::optional<FileLock> hold;
        while (!(hold = database->file_locks()->try_lock(number)) &&
               std::chrono::steady_clock::now() < until)
            std::this_thread::sleep_for(5ms);
        return hold;
    }
};

TEST_F(FileLocks, a_number_is_held_once_until_it_is_released) {
    std::optional<FileLock> first = database->file_locks()->try_lock(7);
    ASSERT_TRUE(first);
    EXPECT_FALSE(database->file_locks()->try_lock(7));
    EXPECT_TRUE(database->file_locks()->try_lock(8));
    first->release();
    EXPECT_TRUE(database->file_locks()->try_lock(7));
}

TEST_F(FileLocks, moving_a_lock_keeps_it_and_overwriting_releases_it) {
    FileLock hold = std::move(*database->file_locks()->try_lock(1));
    FileLock moved = std::move(hold);
    EXPECT_FALSE(database->file_locks()->try_lock(1));
    moved = std::move(*database->file_locks()->try_lock(2));
    EXPECT_TRUE(database->file_locks()->try_lock(1));
    EXPECT_FALSE(database->file_locks()->try_lock(2));
}

TEST_F(FileLocks, the_top_bit_is_ignored) {
    const std::optional<FileLock> hold = database->file_locks()->try_lock(5);
    EXPECT_FALSE(database->file_locks()->try_lock(5 | std::uint64_t{1} << 63));
}

TEST_F(FileLocks, every_number_can_be_held) {
    constexpr auto largest = std::numeric_limits<std::uint64_t>::max();
    for (const std::uint64_t number : {std::uint64_t{0}, largest, largest >> 1, (largest >> 1) - 1})
        EXPECT_TRUE(database->file_locks()->try_lock(number)) << number;
}

TEST_F(FileLocks, the_largest_number_is_held_against_another_process_too) {
    const std::string number = std::to_string(std::numeric_limits<std::uint64_t>::max());
    Child keeper("hold_keeper", {url, number});
    ASSERT_EQ(keeper.line(), "held");
    EXPECT_FALSE(database->file_locks()->try_lock(std::numeric_limits<std::uint64_t>::max()));
}

TEST_F(FileLocks, exclude_another_process_until_released) {
    Child keeper("hold_keeper", {url, "1", "2"});
    ASSERT_EQ(keeper.line(), "held");
    ASSERT_EQ(keeper.line(), "held");
    EXPECT_FALSE(database->file_locks()->try_lock(1));
    EXPECT_FALSE(database->file_locks()->try_lock(2));
    std::optional<FileLock> mine = database->file_locks()->try_lock(3);
    ASSERT_TRUE(mine);
    keeper.say("3");
    EXPECT_EQ(keeper.line(), "refused");
    mine->release();
    keeper.say("3");
    EXPECT_EQ(keeper.line(), "held");
}

TEST_F(FileLocks, exclude_a_process_that_uses_a_symlink) {
    static_cast<void>(database->server());
    std::filesystem::create_directory(folder / "sub");
    std::filesystem::create_symlink(path, folder / "sub/link.db");
    Child keeper("hold_keeper", {"sqlite:" + (folder / "sub/link.db"), "1"});
    ASSERT_EQ(keeper.line(), "held");
    EXPECT_FALSE(database->file_locks()->try_lock(1));
    EXPECT_FALSE(std::filesystem::exists(folder / "sub/link.db-rowq"));
}

TEST_F(FileLocks, releasing_one_of_three_neighbours_keeps_the_others) {
    const std::optional<FileLock> low = database->file_locks()->try_lock(10);
    std::optional<FileLock> middle = database->file_locks()->try_lock(11);
    const std::optional<FileLock> high = database->file_locks()->try_lock(12);
    middle->release();
    Child keeper("hold_keeper", {url, "10", "11", "12"});
    EXPECT_EQ(keeper.line(), "refused");
    EXPECT_EQ(keeper.line(), "held");
    EXPECT_EQ(keeper.line(), "refused");
}

TEST_F(FileLocks, a_killed_process_frees_what_it_held) {
    Child keeper("hold_keeper", {url, "1"});
    ASSERT_EQ(keeper.line(), "held");
    EXPECT_FALSE(database->file_locks()->try_lock(1));
    keeper.signal(SIGKILL);
    EXPECT_TRUE(hold_soon(1));
}

TEST_F(FileLocks, a_stopped_process_keeps_what_it_holds) {
    Child keeper("hold_keeper", {url, "1"});
    ASSERT_EQ(keeper.line(), "held");
    keeper.signal(SIGSTOP);
    EXPECT_FALSE(database->file_locks()->try_lock(1));
    keeper.signal(SIGCONT);
    keeper.close_input();
    keeper.wait();
    EXPECT_TRUE(hold_soon(1));
}

TEST_F(FileLocks, a_program_started_by_the_holder_inherits_nothing) {
    std::optional<FileLock> hold = database->file_locks()->try_lock(1);
    Child other("hold_keeper", {"sqlite:" + (folder / "other.db"), "1"});
    ASSERT_EQ(other.line(), "held");
    const std::string descriptors = "/proc/self/fd";
    for (const auto& entry : std::filesystem::directory_iterator(descriptors)) {
        const int number = std::stoi(entry.path().filename());
        std::error_code ignored;
        const std::string target = std::filesystem::read_symlink(entry.path(), ignored).string();
        if (target.starts_with(path)) {
            EXPECT_NE(::fcntl(number, F_GETFD) & FD_CLOEXEC, 0) << target;
        }
    }
}

TEST_F(FileLocks, two_databases_of_a_process_share_their_locks) {
    const DatabasePtr second = open_file(path);
    const std::optional<FileLock> hold = database->file_locks()->try_lock(1);
    EXPECT_FALSE(second->file_locks()->try_lock(1));
    EXPECT_TRUE(second->file_locks()->try_lock(2));
}

// Closing one Database must not release the locks of another Database on the same file.
TEST_F(FileLocks, closing_one_database_keeps_the_locks_of_the_other) {
    DatabasePtr second = open_file(path);
    ASSERT_TRUE(second->file_locks()->try_lock(2));
    const std::optional<FileLock> hold = database->file_locks()->try_lock(1);
    second.reset();
    Child keeper("hold_keeper", {url, "1", "2"});
    EXPECT_EQ(keeper.line(), "refused");
    EXPECT_EQ(keeper.line(), "held");
}

TEST_F(FileLocks, the_lock_directory_persists_and_is_reused) {
    ASSERT_TRUE(database->file_locks()->try_lock(1));
    database.reset();
    EXPECT_EQ(std::filesystem::file_size(path + "-rowq/1"), 0U);
    database = open_file(path);
    EXPECT_TRUE(database->file_locks()->try_lock(1));
}

TEST_F(FileLocks, the_files_have_the_permissions_of_the_database) {
    static_cast<void>(database->server());
    ASSERT_EQ(::chmod(path.c_str(), 0660), 0);
    ASSERT_TRUE(database->file_locks()->try_lock(1));
    struct stat status {};
    ASSERT_EQ(::stat((path + "-rowq/1").c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777, 0660U);
    ASSERT_EQ(::stat((path + "-rowq").c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777, 0770U);
}

TEST_F(FileLocks, a_removed_folder_is_noticed) {
    const std::optional<FileLock> hold = database->file_locks()->try_lock(1);
    ASSERT_TRUE(hold);
    ASSERT_GT(std::filesystem::remove_all(path + "-rowq"), 0U);
    const std::uint64_t same_file = 1 + 64;
    for (const std::uint64_t number : {std::uint64_t{2}, same_file}) {
        const std::optional<Error> error =
            error_of([&] { (void)database->file_locks()->try_lock(number); });
        ASSERT_TRUE(error) << number;
        EXPECT_EQ(error->code(), ErrorCode::database);
        EXPECT_NE(error->text().find("app.db-rowq was removed or replaced"), std::string::npos);
    }
}

TEST_F(FileLocks, a_replaced_folder_is_noticed_and_no_row_is_taken_twice) {
    const std::optional<FileLock> hold = database->file_locks()->try_lock(1);
    ASSERT_TRUE(hold);
    std::filesystem::remove_all(path + "-rowq");
    const std::uint64_t same_file = 1 + 64;
    Child keeper("hold_keeper", {url, "2", std::to_string(same_file)});
    ASSERT_EQ(keeper.line(), "held");
    ASSERT_EQ(keeper.line(), "held");
    for (const std::uint64_t number : {std::uint64_t{2}, std::uint64_t{3}, same_file})
        EXPECT_TRUE(error_of([&] { (void)database->file_locks()->try_lock(number); })) << number;
    keeper.say("3");
    // This process released lock 3 when it detected the replaced directory.
    EXPECT_EQ(keeper.line(), "held");
}

TEST_F(FileLocks, error_names_the_path_that_cannot_be_opened) {
    static_cast<void>(database->server());
    const auto expect_error = [&](const std::string& named) {
        const std::optional<Error> error =
            error_of([&] { (void)database->file_locks()->try_lock(1); });
        ASSERT_TRUE(error);
        EXPECT_EQ(error->code(), ErrorCode::database);
        EXPECT_NE(error->text().find(named), std::string::npos) << error->text();
        EXPECT_FALSE(error->server_text().empty());
    };
    std::ofstream(path + "-rowq").close();
    expect_error(path + "-rowq");
    std::filesystem::remove(path + "-rowq");
    std::filesystem::create_directories(path + "-rowq/1");
    expect_error(path + "-rowq/1");
    std::filesystem::remove(path + "-rowq/1");
    EXPECT_TRUE(database->file_locks()->try_lock(1));
}

TEST_F(FileLocks, a_number_is_never_held_by_two_threads) {
    constexpr int threads = 8;
    std::atomic<int> inside{0};
    std::atomic<int> entered{0};
    std::atomic<bool> together{false};
    std::vector<std::jthread> workers;
    for (int i = 0; i < threads; ++i) {
        workers.emplace_back([&] {
            for (int mine = 0; mine < 200;) {
                const std::optional<FileLock> hold = database->file_locks()->try_lock(42);
                if (!hold) {
                    std::this_thread::yield();
                    continue;
                }
                if (++inside > 1) together = true;
                ++mine;
                ++entered;
                --inside;
            }
        });
    }
    workers.clear();
    EXPECT_FALSE(together);
    EXPECT_EQ(entered, threads * 200);
}

TEST(FileLocksInMemory, locks_are_per_database_and_create_no_files) {
    const DatabasePtr one = open_file(":memory:");
    const DatabasePtr two = open_file(":memory:");
    const std::optional<FileLock> hold = one->file_locks()->try_lock(1);
    ASSERT_TRUE(hold);
    EXPECT_FALSE(one->file_locks()->try_lock(1));
    EXPECT_TRUE(two->file_locks()->try_lock(1));
    EXPECT_FALSE(std::filesystem::exists(":memory:-rowq"));
    EXPECT_FALSE(std::filesystem::exists("-rowq"));
}

}} // namespace rowq::test
