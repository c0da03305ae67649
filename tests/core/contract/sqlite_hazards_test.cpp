// rowq's connections avoid two ways in which SQLite itself loses commits: locks that any close() in the process
// releases, and a checkpoint that overlaps with the restart of the write-ahead log.
#include "support/child.hpp"
#include "support/sqlite_files.hpp"

#include <rowq/native/sqlite.hpp>
#include <rowq/new_connection.hpp>

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>

namespace rowq::test { namespace {

using PlainConnection = std::unique_ptr<sqlite3, decltype(&sqlite3_close)>;

PlainConnection open_plainly(const std::string& path) {
    sqlite3* opened = nullptr;
    EXPECT_EQ(sqlite3_open(path.c_str(), &opened), SQLITE_OK);
    return {opened, sqlite3_close};
}

class SqliteLocks : public testing::Test {
protected:
    TemporaryFolder folder;
    std::string path = folder / "app.db";
};

TEST_F(SqliteLocks, outlast_a_copy_of_the_files) {
    const auto database = open_file(path);
    write(*database, "CREATE TABLE left_rows(name UNIQUE)");
    write(*database, "CREATE TABLE right_rows(name UNIQUE)");
    for (const std::string suffix : {"", "-wal", "-shm"})
        std::filesystem::copy_file(path + suffix, folder / ("backup.db" + suffix));
    // A process that sees no lock deletes the log when it ends.
    const auto insert_elsewhere = [&] {
        Child other("sqlite_rows", {"sqlite:" + path, "other", "1", "1"});
        auto line = other.line().value_or("");
        EXPECT_EQ(other.wait(), 0);
        return line;
    };
    ASSERT_EQ(insert_elsewhere(), "other-0-0");
    EXPECT_TRUE(std::filesystem::exists(path + "-wal"));
    write(*database, "DELETE FROM left_rows");
    write(*database, "DELETE FROM right_rows");
    EXPECT_EQ(insert_elsewhere(), "other-0-0") << "it has not seen those two commits";
}

TEST_F(SqliteLocks, stay_as_they_are_if_the_application_has_connected_first) {
    const auto own = open_plainly(path);
    ASSERT_EQ(sqlite3_exec(own.get(), "CREATE TABLE t(n)", nullptr, nullptr, nullptr), SQLITE_OK);
    write(*open_file(path), "INSERT INTO t VALUES (1)");
    EXPECT_EQ(error_of(native::isolate_sqlite_locks).value().code(), ErrorCode::invalid_config);
}

// Only a checkpoint writes to the database's own file. Before each such write, this tries to take the write lock.
class SqliteCheckpoints : public SqliteLocks {
protected:
    void watch() {
        struct stat status {};
        ASSERT_EQ(::stat(path.c_str(), &status), 0);
        watched_file = status.st_ino;
        rival_ = open_plainly(path);
        rival = rival_.get();
        for (const char* name : {"pwrite", "pwrite64"})
            vfs_->xSetSystemCall(vfs_, name, reinterpret_cast<sqlite3_syscall_ptr>(&watched_write));
    }
    void stop_watching() { watched_file = 0; }

    // A megabyte is a quarter of the log at which SQLite checkpoints.
    static void commit_megabytes(detail::db::Database& database, int count) {
        for (int i = 0; i < count; ++i) write(database, "INSERT INTO t VALUES (zeroblob(1000000))");
    }

    static inline std::atomic<int> copied_pages, copied_beside_a_writer;

private:
    static ssize_t watched_write(int descriptor, const void* bytes, size_t size, off_t offset) {
        struct stat status {};
        if (::fstat(descriptor, &status) == 0 && status.st_ino == watched_file) {
            ++copied_pages;
            if (sqlite3_exec(rival, "BEGIN IMMEDIATE; ROLLBACK", nullptr, nullptr, nullptr) ==
                SQLITE_OK)
                ++copied_beside_a_writer;
        }
        return ::pwrite(descriptor, bytes, size, offset);
    }

    static inline std::atomic<ino_t> watched_file;
    static inline std::atomic<sqlite3*> rival;
    PlainConnection rival_{nullptr, sqlite3_close};
    sqlite3_vfs* vfs_ = sqlite3_vfs_find("unix");
};

TEST_F(SqliteCheckpoints, run_only_while_nobody_can_write) {
    if (sqlite3_libversion_number() >= 3'051'003) GTEST_SKIP() << "this SQLite has the fix";
    const auto database = open_file(path + "?synchronous=off");
    write(*database, "CREATE TABLE t(bytes)");
    watch();
    commit_megabytes(*database, 10);
    // Neither a handler's setting nor its reset brings SQLite's own checkpoints back.
    {
        const auto transaction = database->open_transaction({});
        const detail::db::Query pragma("PRAGMA wal_autocheckpoint = 1");
        transaction->session().run_user(std::array{detail::db::make_call(pragma)});
        transaction->commit();
    }
    commit_megabytes(*database, 10);
    stop_watching();
    EXPECT_GT(copied_pages, 3'000);
    EXPECT_EQ(copied_beside_a_writer, 0);
    EXPECT_LT(std::filesystem::file_size(path + "-wal"), 7'000'000U) << "the log is not reused";
}

TEST_F(SqliteCheckpoints, are_left_to_a_program_that_turns_them_off) {
    detail::db::Options options;
    options.hooks.on_connect = [](NewConnection& added) {
        added.run("PRAGMA wal_autocheckpoint = 0");
    };
    const auto database = open_file(path + "?synchronous=off", options);
    write(*database, "CREATE TABLE t(bytes)");
    watch();
    commit_megabytes(*database, 6);
    stop_watching();
    EXPECT_EQ(copied_pages, 0);
}

}} // namespace rowq::test
