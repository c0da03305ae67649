// A Publisher needs a C++ type for its jobs. A shell or a script has only text, and may have more
// of it than fits in memory.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/push_options.hpp>

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace rowq {

class Broker;

/// Enqueues jobs that are given as text, as `rowq push` does. Each call reads the table's columns
/// first, and converts text to their types, also in PushOptions::columns.
///
/// @par Lifetime
/// The broker must outlive the publisher and must not be moved meanwhile. It need not be started.
/// @par Thread safety
/// Safe to use from any thread.
class ROWQ_API TextPublisher {
public:
    /// Returns the job at an index. May be called more than once for an index, on any thread.
    ///
    /// A job is a payload, which is stored as binary unless it is UTF-8 without zero bytes, or
    /// std::nullopt for NULL. If the table has no payload column, it is a JSON object of columns,
    /// with the same keys for each job of a call.
    using Source = std::function<std::optional<std::string>(std::size_t index)>;
    /// Receives the id of each job, in order. If the transaction is retried, the calls restart at
    /// index 0. The ids are final only once push() has returned.
    using IdSink = std::function<void(std::size_t index, const Id& id)>;

    /// Creates a publisher without connecting.
    /// @param queue Required if the table has a queue column; otherwise it must be empty.
    /// @throws Error `invalid_config` if the table is in row mode.
    TextPublisher(Broker& broker, const AnyTable& table, std::string queue = {})
        : broker_(&broker), table_(table.to_table()), queue_(std::move(queue)) {}

    /// Enqueues `count` jobs in one transaction. Only a part of them is in memory at a time.
    /// @throws Error as Publisher::push(); `invalid_config` also for an unknown column, or a job that
    ///   is not the JSON object that it must be.
    void push(
        std::size_t count, const Source& jobs, PushOptions options = {},
        const IdSink& ids = {}) const;

    /// Like push(), with one job for each unique key; see Publisher::push_many().
    [[nodiscard]] PushResults push_unique(
        std::span<const std::string> keys, const Source& jobs, PushOptions options = {}) const;

private:
    Broker* broker_;
    Table<void> table_;
    std::string queue_;
};

} // namespace rowq
