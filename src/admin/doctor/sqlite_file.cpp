#include "admin/doctor/sqlite_file.hpp"

#include "base/value_conversions.hpp"
#include "db/sqlite/lock_holder.hpp"

#include <filesystem>
#include <system_error>
#include <thread>

namespace rowq::detail::admin {

namespace {

std::string write_lock_holder([[maybe_unused]] const std::string& path) {
#if ROWQ_WITH_SQLITE
    return db::sqlite_lock_holder(path);
#else
    return "";
#endif
}

} // namespace

std::string sqlite_path(const Examination& exam) {
    const auto select = exam.queries().database_file();
    return select ? as_text(exam.read(*select).at(0, 0)).value_or("") : "";
}

std::int64_t sqlite_wal_bytes(const std::string& path) {
    std::error_code missing;
    const auto size = std::filesystem::file_size(path + "-wal", missing);
    return missing ? 0 : static_cast<std::int64_t>(size);
}

std::optional<std::string> idle_sqlite_writer(
    const std::string& path, std::chrono::milliseconds period) {
    const auto holder = path.empty() ? "" : write_lock_holder(path);
    if (holder.empty()) return std::nullopt;
    const auto last_write = [&] {
        std::error_code missing;
        return std::filesystem::last_write_time(path + "-wal", missing);
    };
    const auto written = last_write();
    const auto end = std::chrono::steady_clock::now() + period;
    while (std::chrono::steady_clock::now() < end) {
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
        if (write_lock_holder(path) != holder || last_write() != written) return std::nullopt;
    }
    return holder;
}

} // namespace rowq::detail::admin
