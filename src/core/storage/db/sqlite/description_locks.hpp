// Lets a backup, or another copy of the SQLite library, open the same database files in the same process.
//
// SQLite takes POSIX locks, which belong to the process. That breaks two copies in two ways:
//
// 1. Neither copy sees the other's locks. Both write at once, or one takes itself for the last user
//    of a database and deletes the write-ahead log, to which the other still commits.
// 2. Closing any descriptor of a file releases all of the process's POSIX locks on that file.
//
// rowq cannot change the other copy, so it replaces three system calls of its own:
//
// - fcntl() takes open file description locks. They conflict with the other copy's POSIX locks, and
//   survive when the other copy closes a descriptor.
// - close() keeps the descriptor open until nobody has a lock on the file, so that the other copy
//   has none to lose.
// - open() reuses the descriptors that close() has kept.
//
// The cost is one more descriptor for each open file, and a lookup under a mutex for each lock.
#pragma once

#include <string_view>

namespace rowq::detail::db {

// Replaces those calls unless that has been done. Returns why it cannot, or an empty text. Thread safe.
[[nodiscard]] std::string_view try_to_isolate_locks();

// Registers the fork handlers of the replaced calls, once. SQLite makes those calls while it holds
// its own mutexes, so call this before registering a handler that locks them: fork() runs the
// handler that was registered last first.
void prepare_description_locks_for_fork();

} // namespace rowq::detail::db
