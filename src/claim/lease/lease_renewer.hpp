// Renews the leases in work of a broker's subscriptions, one statement a subscription and round, and tells those that end all the same.
#pragma once

#include "claim/claims.hpp"
#include "claim/lease/lease_table.hpp"

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <memory_resource>
#include <mutex>
#include <set>
#include <span>
#include <thread>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

// One thread sleeps until a line is due. Its visit then has a thread of its own, since it may take long: a table may be
// locked, and whoever hears of a lost lease may wait for something. Neither keeps other lines waiting. Safe to use from any thread.
class LeaseRenewer {
    // What a line is visited for.
    enum class Task : std::uint8_t { renew, tell_ends };

public:
    // The leases of one subscription. Each line has a mutex, since it is asked several times a message; the keeper's is taken after it, never before,
    // and only when a line wants to be visited earlier than it is expected to.
    class LeaseSet {
    public:
        LeaseSet(LeaseRenewer& renewer, const Queue& queue, Reports reports);
        ~LeaseSet();
        LeaseSet(const LeaseSet&) = delete;
        LeaseSet& operator=(const LeaseSet&) = delete;

        LeaseTable::Number keep(
            const Id& id, Timestamp token, std::shared_ptr<Cancellation> signal);
        void forget(LeaseTable::Number number) noexcept;
        [[nodiscard]] bool ended(LeaseTable::Number number, Timestamp now);

        // Waits for a renewal under way, then keeps renewals off the lease; returns its tokens.
        [[nodiscard]] LeaseTable::Tokens begin_settling(LeaseTable::Number number);

        // Resumes renewal of a lease whose settlement will be retried.
        void resume(LeaseTable::Number number);

        // Renews settling leases on the calling thread, for `extra` longer than usual. Rows that
        // are locked or lost keep their token. Throws Error.
        void extend(std::span<const LeaseTable::Number> numbers, std::chrono::milliseconds extra);

        // No more renewals.
        void abandon() noexcept;

    private:
        friend class LeaseRenewer;
        using Lock = std::unique_lock<std::mutex>;
        using Round = std::vector<LeaseTable::Renewal>;

        void expect_visits();
        void tell_ends();
        void renew();
        [[nodiscard]] std::map<Id, Timestamp> send(
            const Round& round, Timestamp& expiry, std::chrono::milliseconds extra = {}) const;
        [[nodiscard]] db::Results renew_free(
            const Round& round, db::Transaction& transaction, Inputs inputs,
            std::map<Id, Timestamp>& tokens) const;
        [[nodiscard]] std::map<Id, Timestamp> send_own(const Round& round, Timestamp expiry) const;
        [[nodiscard]] std::map<Id, Timestamp> renew_with_custom_sql(
            const Round& round, Timestamp expiry) const;
        [[nodiscard]] Inputs inputs_of(const Round& round) const;
        [[nodiscard]] db::Limits limits() const;
        [[nodiscard]] std::vector<Id> free_of(
            const Round& round, db::Transaction& transaction, const Inputs& inputs) const;
        [[nodiscard]] static std::map<Id, Timestamp> read_tokens(
            const Prepared& statement, db::Result& result);
        void answered(Lock& lock, const Round& round, const std::map<Id, Timestamp>& tokens);
        void failed(Lock& lock, const Round& round, const Error& error, Timestamp expiry);
        void end_round();

        LeaseRenewer& renewer_;
        const Queue& queue_;
        const Reports reports_;
        std::mutex mutex_;
        std::condition_variable round_ended_;
        std::pmr::unsynchronized_pool_resource entries_;
        LeaseTable lease_table_;
        bool abandoned_ = false;

        // Changed under the keeper's mutex. When it is expected for each task, as in the keeper's agenda; max(): not at all.
        std::array<std::atomic<Timestamp>, 2> expected_{Timestamp::max(), Timestamp::max()};
        int visits_ = 0; // under way
    };

    explicit LeaseRenewer(const Clock& clock);
    ~LeaseRenewer();
    LeaseRenewer(const LeaseRenewer&) = delete;
    LeaseRenewer& operator=(const LeaseRenewer&) = delete;

private:
    using Lock = std::unique_lock<std::mutex>;

    void enter(const LeaseSet& line);
    void expect(LeaseSet& line, Task task, Timestamp at);
    void strike(LeaseSet& line) noexcept;
    void leave(LeaseSet& line) noexcept;

    void run();
    void send_visitor(Task task, LeaseSet* line, Lock& lock);
    void visit(Task task, LeaseSet* line);
    [[nodiscard]] LeaseSet* take_due(Task task);
    void sleep_until(Lock& lock, Timestamp instant);

    // Of one task. No line comes later than its book says.
    struct Plan {
        std::set<std::pair<Timestamp, LeaseSet*>> agenda;
        std::size_t visitors = 0; // at work

        [[nodiscard]] Timestamp next() const {
            return agenda.empty() ? Timestamp::max() : agenda.begin()->first;
        }
    };
    [[nodiscard]] Plan& plan(Task task) { return plans_[static_cast<std::size_t>(task)]; }

    const Clock& clock_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::condition_variable left_;
    std::array<Plan, 2> plans_; // of each task
    std::chrono::microseconds max_sleep_ = std::chrono::hours(1);
    bool stopping_ = false;
    std::vector<std::future<void>> visitors_; // threads; some have ended
    std::jthread thread_;                     // last: it uses the rest
};

} // namespace rowq::detail::claim
