// The claims of one subscription: how rows come into work and leave it again, whatever the form.
#pragma once

#include "claim/cancellation.hpp"
#include "claim/disconnect_monitor.hpp"
#include "claim/queue.hpp"
#include "db/open_transaction.hpp"

#include <rowq/detail/delivery_state.hpp>
#include <rowq/outcome.hpp>

#include <cstddef>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::claim {

// A row in work, and what holds it: a transaction, a lease, a lock, by form. Destroyed unsettled it lets go of connections and locks, but sends nothing.
class Held {
public:
    explicit Held(Content&& c) : content(std::move(c)) {}
    virtual ~Held() = default;
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;

    // Whether others may have the row by now, though nobody has told yet: this process may have stood still.
    [[nodiscard]] virtual bool ended(Timestamp) { return false; }

    // Others may have what it still keeps, since its row is lost.
    virtual void let_go() noexcept {}

    // For a handler that writes: what it writes is committed with the row's ack, and undone by all else.
    virtual void open_transaction() = 0;
    std::shared_ptr<db::OpenTransaction> transaction;
    [[nodiscard]] bool wrote() const { return transaction && transaction->begun(); }

    Content content;
    std::shared_ptr<Cancellation> signal = std::make_shared<Cancellation>();
};

struct Claimed {
    db::SmallVector<std::unique_ptr<Held>, 1> rows; // in claim order
    bool full = false;                              // as many as were asked for: there may be more
    bool everywhere = true; // looked for; else only where `wake` told of rows
    bool blocked = false;   // deliveries in work here may hold the keys that it lacked
};

// Where a settlement leaves its row.
struct Settlement {
    Outcome::Kind kind = Outcome::Kind::ack;
    Timestamp due_at{};     // of retry_after
    bool unstarted = false; // no handler has seen it: it returns with its attempt
};

// Hears how a settlement ended: once, on any thread. Empty: committed.
class Settling {
public:
    virtual ~Settling() = default;
    virtual void settled(const std::exception_ptr& refused) noexcept = 0;
};

// A delivery that is done with, and who hears how its settlement ended.
struct Finished {
    std::unique_ptr<Held> held;
    Settlement settlement;
    std::shared_ptr<Settling> owner;
};

// Safe to use from several threads, each held row by one at a time.
class Claims {
public:
    virtual ~Claims() = default;

    // Up to n due rows. Serialization failures and deadlocks are retried inside. Throws Error.
    [[nodiscard]] virtual Claimed claim(std::size_t n, std::stop_token stop) = 0;

    // Rows, at most, that may be claimed before a worker is free for them. Where there are any, rows are settled while their workers go on.
    [[nodiscard]] virtual std::size_t max_prefetch() const noexcept { return 0; }
    [[nodiscard]] bool prefetches() const noexcept { return max_prefetch() > 0; }

    // Tells `owner` when it is committed, or an Error; the row is then no longer in work here: it comes back by itself. Returns before or after.
    // hurries: the caller had rather wait for it than have it wait for others.
    virtual void settle(Finished finished, bool flush_now) = 0;

    // The same for what one claim has brought, in one commit where the form can; each row ends for itself.
    virtual void settle_batch(std::vector<Finished> batch, bool flush_now);

    // Both, in one round trip where the form can. Empty: no claim was made, since the settlement failed or has no verdict yet. Throws what the claim throws; the settlement's
    // verdict is told in any case.
    [[nodiscard]] virtual std::optional<Claimed> settle_and_claim(
        Finished finished, std::stop_token stop);

    // The row returns at once; one that was never started gets its attempt back.
    virtual void release(Held& held, bool unstarted) = 0;

    // A row may have entered the queue, or come back to it; its group, where somebody tells.
    virtual void wake(std::string_view) {}

    // The next claim looks for rows that nobody has told of, too.
    virtual void poll_all_groups() {}

    // No statement is repeated and no lease renewed from here on.
    virtual void abandon() noexcept {}
};

// What a form tells its subscription between claims.
struct Reports {
    std::function<void(std::size_t)> renewed;
    std::function<void(const Id&)> lost;
    std::function<void(const Id&)>
        ended; // a lease that could not be renewed in time: others may take the row
    std::function<void(const Error&)> error;
    std::function<void(const Id&, std::string_view)> warning = {};
};

class LeaseRenewer;
class Settler;

[[nodiscard]] std::unique_ptr<Claims> make_claims(
    const Queue& queue, DisconnectMonitor& monitor, Settler& settler, LeaseRenewer& renewer,
    Reports reports);

} // namespace rowq::detail::claim
