// The leases in work, what may be done with each, and when: pure, driven by threads, tested without any.
#pragma once

#include "claim/cancellation.hpp"
#include "db/small_vector.hpp"

#include <rowq/value.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <unordered_map>
#include <vector>

namespace rowq::detail::claim {

// A lease is held, renewing (a statement that may change its token is under way), settling (its owner has it) or lost. Renewing and
// settling exclude each other. Both instants, of the next round and of the next end, follow from all leases each time they are asked for:
// whoever sleeps until one of them is to be woken when it changes. Not thread safe: the caller locks.
class LeaseTable {
public:
    using Number = std::uint64_t; // of a lease in this book, never reused

    // A lease to renew, by a token it may have. A lease whose last renewals had an unknown outcome is asked for by each token.
    struct Renewal {
        Number number = 0;
        Id id;
        Timestamp token;
    };

    // A delivery that has to hear of its lease.
    struct Concerned {
        Id id;
        std::shared_ptr<Cancellation> signal;
    };

    using Tokens = db::SmallVector<Timestamp, 2>;

    // entries: where the leases are kept, which come and go with each message.
    explicit LeaseTable(
        std::chrono::microseconds length,
        std::pmr::memory_resource* entries = std::pmr::get_default_resource())
        : length_(length), leases_(entries), newest_(entries), settling_ends_(entries) {}

    Number add(Id id, Timestamp token, std::shared_ptr<Cancellation> signal);

    // The row was claimed again, so an older lease of it is lost. Empty: there is none, or its settlement, which is under way, will find out.
    [[nodiscard]] std::optional<Concerned> supersede(const Id& id);

    void remove(Number number);

    // When the next round is due: half a lease before the first end, or after the pause that a failed round asked for. Empty: nothing is held, or a
    // round is under way.
    [[nodiscard]] std::optional<Timestamp> next_round() const;

    // held -> renewing, for every lease past a quarter of its life, so that leases claimed near each other share their rounds.
    [[nodiscard]] std::vector<Renewal> begin_round(Timestamp now);

    // The answers to a round, one a lease, then its end.
    void renewed(Number number, Timestamp token); // renewing -> held with its new token
    // renewing -> lost: another token is in the row, or no row. Empty: it was lost before.
    [[nodiscard]] std::optional<Concerned> lost(Number number);
    // renewing -> held with the old token. `maybe`: the token it has if the statement took effect after all.
    void failed(Number number, std::optional<Timestamp> maybe = std::nullopt);
    void end_round(Timestamp next_not_before);

    // When the next lease ends that nobody was told of, renewing or not.
    [[nodiscard]] std::optional<Timestamp> next_end() const;
    // Those that have ended by now, each once. They are still renewed: the row may be untouched.
    [[nodiscard]] std::vector<Concerned> ended(Timestamp now);

    // held -> settling; false while renewing: wait for the round and ask again. True for lost leases too: the settlement finds out.
    [[nodiscard]] bool begin_settling(Number number);

    // settling -> held: the settlement will be retried, and the lease is renewed until then.
    void resume(Number number);

    // Records the result of a renewal of a settling lease. If its outcome is not `certain`, the
    // row may still hold an earlier token.
    void extended(Number number, Timestamp token, bool certain);

    // Appends what a renewal of this lease has to ask for.
    void add_renewals(Number number, std::vector<Renewal>& round) const;

    // The tokens under which the lease may stand in its row, the likelier first.
    [[nodiscard]] Tokens tokens(Number number) const;

    // The earliest end of any lease that is held, renewing or settling; max() if there is none.
    [[nodiscard]] Timestamp oldest_end() const noexcept;

    [[nodiscard]] std::size_t size() const noexcept { return leases_.size(); }

private:
    enum class State : std::uint8_t { held, renewing, settling, lost };
    struct Lease {
        Id id;
        Timestamp token;
        std::vector<Timestamp> maybe; // of renewals since, which may have taken effect
        std::shared_ptr<Cancellation> signal;
        std::size_t place = 0; // among those of its token
        State state = State::held;
    };

    void enter(Number number, Lease& lease);
    void leave(const Lease& lease);
    void leave_settling(const Lease& lease);
    [[nodiscard]] Lease* renewing(Number number);

    std::chrono::microseconds length_;
    Number last_ = 0;
    std::pmr::unordered_map<Number, Lease> leases_;
    std::pmr::unordered_map<Id, Number> newest_;          // lease of each row
    std::map<Timestamp, std::vector<Number>> by_end_;     // the held and the renewing
    std::pmr::map<Timestamp, std::size_t> settling_ends_; // number of settling leases per token
    Timestamp told_until_ = Timestamp::min();
    Timestamp not_before_ = Timestamp::min(); // the next round
    bool round_under_way_ = false;
};

} // namespace rowq::detail::claim
