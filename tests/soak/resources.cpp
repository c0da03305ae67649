#include "soak/resources.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <stdexcept>
#include <system_error>

namespace rowq::test {

namespace {

long long status_field(int pid, const std::string& field) {
    std::ifstream status(fmt::format("/proc/{}/status", pid));
    for (std::string line; std::getline(status, line);) {
        if (line.starts_with(field + ":")) return std::stoll(line.substr(field.size() + 1));
    }
    throw std::runtime_error(fmt::format("process {} has ended", pid));
}

} // namespace

void ResourceTrends::add(const std::string& name, long long value, long long slack) {
    series_[name].values.push_back(value);
    series_[name].slack = slack;
}

void ResourceTrends::add_process(const std::string& name, int pid, long long slack_kib) {
    add(name + ".kib", status_field(pid, "RssAnon"), slack_kib);
    add(name + ".threads", status_field(pid, "Threads"), 2);
    long long descriptors = 0, sockets = 0, sqlite_files = 0;
    std::set<std::string> lock_files;
    for (const auto& entry : std::filesystem::directory_iterator(fmt::format("/proc/{}/fd", pid))) {
        std::error_code closed;
        const auto target = std::filesystem::read_symlink(entry, closed).string();
        // SQLite has a fixed number of lock files, each of which stays open after its first use.
        if (target.find("-rowq/") != std::string::npos && lock_files.insert(target).second)
            continue;
        ++(target.ends_with(".db") || target.ends_with("-wal") ? sqlite_files : descriptors);
        if (target.starts_with("socket:")) ++sockets;
    }
    add(name + ".descriptors", descriptors, 3);
    add(name + ".sockets", sockets, 3);
    // Like sockets, these belong to a pool that fills on demand, but each connection has two.
    add(name + ".sqlite_files", sqlite_files, 2 * 3);
}

std::string ResourceTrends::latest() const {
    std::string text;
    for (const auto& [name, series] : series_)
        text += fmt::format(" {}={}", name, series.values.back());
    return text;
}

std::string ResourceTrends::problems() const {
    std::string text;
    for (const auto& [name, series] : series_) {
        const auto& values = series.values;
        const auto third = (std::ssize(values) + 2) / 3;
        const auto early = *std::max_element(values.begin(), values.begin() + third);
        const auto late = *std::min_element(values.end() - third, values.end());
        if (late > early + series.slack)
            text += fmt::format("{} grew: {}\n", name, fmt::join(values, " "));
    }
    return text;
}

} // namespace rowq::test
