// Holds by open-file-description locks on a file beside the database.
#pragma once

#include "db/file_locks.hpp"
#include "db/fork.hpp"

#include <array>
#include <cstdint>
#include <memory_resource>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_set>

namespace rowq::detail::db {

// The files are 64 in the folder `<database>-rowq`: the kernel walks all locks of a file for each lock taken or given back, 10,000 in
// 100 us and more, so they are spread. The files are empty and stay so, only the locks on them count. The folder may stay when nobody
// runs and may be deleted then. It must not be deleted while in use: processes that make a new one would not see the holds in the old
// one. A process notices at its next try_hold, gives the hold back and throws `database`, until it is started again: holds it has already
// given out go on, but it takes no new one that another process could have too.
//
// One open file description per file and process: locks belong to the description, so forked
// children must not keep a copy.
class OfdFileLocks final : public FileLocks {
public:
    // Touches no file before the first try_hold. An empty path is a database in memory: the set alone.
    explicit OfdFileLocks(const std::string& database_path);
    ~OfdFileLocks() override;
    OfdFileLocks(const OfdFileLocks&) = delete;
    OfdFileLocks& operator=(const OfdFileLocks&) = delete;

    [[nodiscard]] std::optional<FileLock> try_lock(std::uint64_t number) override;

private:
    void release(std::uint64_t number) noexcept override;
    struct File {
        int descriptor = -1; // until first needed
        std::string path = {};
        std::optional<CloseOnFork> close_on_fork;
    };

    void open_folder();
    [[nodiscard]] const File& file_of(std::uint64_t byte);
    [[nodiscard]] bool lock_byte(std::uint64_t byte);
    void unlock_byte(std::uint64_t byte) noexcept;

    const std::string database_;
    const std::string path_; // of the folder; empty: in memory
    std::mutex mutex_;
    int folder_ = -1;
    std::array<File, 64> files_;
    std::pmr::unsynchronized_pool_resource entries_; // they come and go with each message
    std::pmr::unordered_set<std::uint64_t> held_{&entries_};
};

} // namespace rowq::detail::db
