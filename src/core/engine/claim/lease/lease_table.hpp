// Tracks the state and renewal schedule of active leases, without I/O, threads or a clock.
#pragma once

#include "core/engine/claim/cancellation.hpp"
#include "core/foundation/base/small_vector.hpp"

#include <rowq/value.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

namespace rowq::detail::claim {

// A lease is held, renewing (a statement that may change its token is in flight), settling (its
// outcome is being committed) or lost. It is never renewing and settling at once. Its token is the
// expiry time stored in the row. Leases are renewed in batches, called rounds.
//
// Any change can move next_round() and next_expiry(); the owner must then wake the thread that
// sleeps until those times. Not thread safe.
class LeaseTable {
public:
    using Number = std::uint64_t; // identifies a lease in this table; never reused

    // A lease to renew and the token expected in its row. If earlier renewals had an unknown
    // outcome, the lease gets one Renewal for each possible token.
    struct Renewal {
        Number number = 0;
        Id id;
        Timestamp token;
    };

    // A job that must be notified that its lease has expired or is lost.
    struct Holder {
        Id id;
        std::shared_ptr<Cancellation> signal;
    };

    using Tokens = SmallVector<Timestamp, 2>;

    // `entries` allocates the lease records, which are created and destroyed for every job.
    explicit LeaseTable(
        std::chrono::microseconds length,
        std::pmr::memory_resource* entries = std::pmr::get_default_resource())
        : length_(length), leases_(entries), newest_(entries), settling_expiries_(entries) {}

    Number add(Id id, Timestamp token, std::shared_ptr<Cancellation> signal);

    // Call when a row is claimed again. Marks its previous lease as lost and returns the job to
    // notify. Empty if there is no such lease, or if its running settlement will detect the loss.
    [[nodiscard]] std::optional<Holder> supersede(const Id& id);

    void remove(Number number);

    // When the next round is due: half a lease before the earliest expiry, but not before the time
    // passed to end_round(). Empty if no lease is held or a round is in progress.
    [[nodiscard]] std::optional<Timestamp> next_round() const;

    // Starts renewing every lease that has used a quarter of its length, so that leases claimed at
    // similar times are renewed together.
    [[nodiscard]] std::vector<Renewal> begin_round(Timestamp now);

    // To finish a round, call renewed(), lost() or failed() for each lease, then end_round().
    // renewing -> held with its new token. Returns false if the lease was not renewing.
    bool renewed(Number number, Timestamp token);
    // renewing -> lost: the row is gone or has another token. Empty if the lease was already lost.
    [[nodiscard]] std::optional<Holder> lost(Number number);
    // renewing -> held with the old token. If the renewal's outcome is unknown, `unconfirmed` is
    // the token that it may have written.
    void failed(Number number, std::optional<Timestamp> unconfirmed = std::nullopt);
    // Like failed(), because another session has locked the row. The lease counts as blocked until
    // it is renewed, lost or removed.
    void blocked(Number number);
    void end_round(Timestamp next_not_before);

    [[nodiscard]] std::set<Id> blocked_ids() const;
    // Records that the blocked leases of `ids` stay valid until `until`, unless they have already
    // ended by `now`. All others end with their token. See LeaseGuard.
    void guarded(const std::set<Id>& ids, Timestamp until, Timestamp now);
    // Whether the lease may have ended by `now`, whichever token its row holds.
    [[nodiscard]] bool has_ended(Number number, Timestamp now) const;

    // The earliest expiry of a held or renewing lease that ended() has not reported yet.
    [[nodiscard]] std::optional<Timestamp> next_expiry() const;
    // Returns the leases that have expired since the last call. They are still renewed, because
    // their rows may not have been claimed by another worker yet.
    [[nodiscard]] std::vector<Holder> ended(Timestamp now);

    // held -> settling. Returns false while the lease is renewing; call again after the round.
    // Returns true for a lost lease, whose settlement then detects the loss.
    [[nodiscard]] bool begin_settling(Number number);

    // settling -> held: the settlement will be retried, and the lease is renewed until then.
    void resume(Number number);

    // Records the result of a renewal of a settling lease. If its outcome is not `certain`, the
    // row may still hold an earlier token.
    void extended(Number number, Timestamp token, bool certain);

    // Appends one Renewal for each token that the lease's row may hold.
    void add_renewals(Number number, std::vector<Renewal>& round) const;

    // The tokens that the lease's row may hold, starting with the last confirmed one.
    [[nodiscard]] Tokens tokens(Number number) const;

    // The earliest expiry of a held, renewing or settling lease, or else max(). Guarded
    // leases do not count, because claims leave their jobs alone anyway.
    [[nodiscard]] Timestamp oldest_expiry() const noexcept;

    [[nodiscard]] std::size_t size() const noexcept { return leases_.size(); }

private:
    enum class State : std::uint8_t { held, renewing, settling, lost };
    struct Lease {
        Id id;
        Timestamp token;
        std::vector<Timestamp> unconfirmed; // tokens of later renewals with an unknown outcome
        std::shared_ptr<Cancellation> signal;
        std::size_t expiry_index = 0; // index in by_expiry_[token]
        State state = State::held;
    };

    struct Blocked {
        Timestamp guarded_until = {};
        bool overdue = false; // its token has expired, and ended() has not reported it yet
    };

    static void confirm(Lease& lease, Timestamp token);
    void index_by_expiry(Number number, Lease& lease);
    void unindex(const Lease& lease);
    void unindex_settling(const Lease& lease);
    [[nodiscard]] Lease* renewing(Number number);

    std::chrono::microseconds length_;
    Number last_ = 0;
    std::pmr::unordered_map<Number, Lease> leases_;
    std::pmr::unordered_map<Id, Number> newest_;         // the latest lease of each row
    std::map<Timestamp, std::vector<Number>> by_expiry_; // held and renewing leases by expiry
    // The number of settling leases per token.
    std::pmr::map<Timestamp, std::size_t> settling_expiries_;
    std::map<Number, Blocked> blocked_;
    Timestamp reported_until_ = Timestamp::min();
    Timestamp not_before_ = Timestamp::min(); // earliest start of the next round
    bool round_under_way_ = false;
};

} // namespace rowq::detail::claim
