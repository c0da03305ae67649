// Takes file locks on an SQLite database and holds them until stdin closes or it is killed.
//
//   hold_keeper URL NUMBER..
//
// Prints "held" or "refused" for each lock number in the arguments, then for each one on stdin.
#include "core/storage/db/database.hpp"
#include "core/storage/db/drivers.hpp"

#include <rowq/error.hpp>

#include <iostream>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace {

using namespace rowq::detail::db;

std::vector<FileLock> kept;

void try_one(FileLocks& holds, const std::string& number) {
    try {
        std::optional<FileLock> hold = holds.try_lock(std::stoull(number));
        std::cout << (hold ? "held" : "refused") << std::endl;
        if (hold) kept.push_back(std::move(*hold));
    } catch (const rowq::Error& error) {
        std::cout << "error: " << error.what() << std::endl;
    }
}

} // namespace

int main(int argc, char** argv) {
    const std::span<char*> arguments(argv, static_cast<std::size_t>(argc));
    const auto database = open_sqlite(arguments[1], Options{});
    for (const char* number : arguments.subspan(2)) try_one(*database->file_locks(), number);
    for (std::string line; std::getline(std::cin, line);) try_one(*database->file_locks(), line);
    kept.clear();
}
