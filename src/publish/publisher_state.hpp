// The private parts of a publisher, shared by its ordinary and its unique pushes.
#pragma once

#include "db/database.hpp"
#include "db/fork.hpp"
#include "notify/notifier.hpp"
#include "publish/column_values.hpp"
#include "publish/multi_row_inserts.hpp"
#include "publish/publish_middleware.hpp"

#include <rowq/publisher.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

namespace rowq::detail {

namespace control {
class UniqueKeys;
}

// The jobs and options of one push.
struct PublisherCore::Request {
    std::size_t count;
    const EncodeJob& encode;
    const PushOptions& options;
    IdSink sink = {};                          // empty: the ids are collected and returned
    std::optional<db::Call> notification = {}; // runs after the inserts, in the same transaction
};

struct PublisherCore::State {
    [[nodiscard]] Error with_context(const Error& error) const {
        return error.at(table.name(), queue.empty() ? table.name() : queue);
    }
    [[noreturn]] void reject(std::string_view text) const {
        throw with_context({ErrorCode::invalid_config, text});
    }

    [[nodiscard]] Error as_failure(const Error& error) const;

    [[nodiscard]] std::shared_ptr<db::Database> open() const;
    [[nodiscard]] ColumnValues check(const PushOptions& options, std::size_t jobs) const;
    // A callback that runs the given work in one transaction.
    using RunTransaction = std::function<void(db::Database&, const db::Database::Work&)>;
    std::vector<Id> write(const Request& request, const RunTransaction& run);
    // The part of write() that follows the checks.
    std::vector<Id> insert(
        db::Database& database, const Request& request, const ColumnValues& columns,
        const RunTransaction& run);
    [[nodiscard]] std::function<void()> wake_callback() const;

    // Returns send(options), called inside the middleware if there is any.
    template <class Insert>
    std::vector<Id> publish(std::size_t count, const PushOptions& options, const Insert& send) {
        if (middleware.empty() || count == 0) return send(options);
        process.check("publisher");
        static_cast<void>(open()); // middleware is not called once its broker is gone
        return middleware.run(
            {table.name(), queue, count, table.has(Role::headers), options}, send);
    }

    std::weak_ptr<db::Database> broker_database; // owned by the broker
    std::shared_ptr<const Clock> clock;
    std::weak_ptr<notify::Notifier> notifier;
    Table table;
    std::string queue;
    bool row_mode;
    PublishMiddleware middleware;
    std::weak_ptr<Observer> observer;
    std::mutex keys_mutex = {};
    std::shared_ptr<const control::UniqueKeys> keys = {}; // set by the first unique push
    // Set once a push has shown that the server reports ids. Until then, ids are checked before the
    // commit.
    std::atomic<bool> returns_ids{false};
    InsertCache inserts{table};
    db::OwningProcess process = {};
};

} // namespace rowq::detail
