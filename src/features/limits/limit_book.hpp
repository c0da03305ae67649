// What one subscription holds of all its limits, and for which claims and jobs.
#pragma once

#include "core/engine/claim/cancellation.hpp"
#include "features/limits/limit_account.hpp"

#include <map>
#include <set>
#include <span>
#include <vector>

namespace rowq::detail::limits {

// The slots and tokens of one claim. The Planner asks for them, and the Limiter answers.
struct Allowance {
    struct Entry {
        std::int64_t asked = 0;         // jobs that have no answer yet
        LimitAccount::Grant grant = {}; // the sum of the answers
        bool is_short = false;          // the last answer had fewer jobs than were asked for
        std::int64_t planned = 0;       // how much of the grant went to the shares of keys
        std::int64_t charged = 0;       // how much of the grant went to claimed jobs

        // Moves the jobs that were asked for out of `available`, as far as it has them.
        void answer(LimitAccount::Grant& available);
    };

    std::map<AccountId, Entry> entries = {};
    LimitAccount::Duration lead = {}; // how long the jobs may wait to start; see TokenBucket
};

// Has a LimitAccount for each queue and partition key in use. Each granted slot belongs to one
// Allowance until close(), or to one job until finish(). A job is identified by its signal.
//
// Has no I/O, lock or clock. Not thread safe.
class LimitBook {
public:
    using Time = LimitAccount::Time;
    using Job = claim::Cancellation;

    explicit LimitBook(std::chrono::milliseconds lease) noexcept : lease_(lease) {}

    void set_limits(std::vector<Limit> limits);
    // Gives one key its own values, or none. An id without a queue stands for the subscription's only queue.
    void set_own_limit(const AccountId& id, const Limit& own);
    // The queues of the ids that have values of their own.
    [[nodiscard]] std::vector<std::string> queues_with_own_limits() const;
    // The longest lead that all of their rates allow.
    [[nodiscard]] LimitAccount::Duration max_own_lead() const noexcept {
        return own_leads_.empty() ? LimitAccount::Duration::max() : *own_leads_.begin();
    }
    [[nodiscard]] bool has_limit(const AccountId& id) const;
    [[nodiscard]] bool limits_concurrency() const noexcept;
    [[nodiscard]] LimitAccount& account(const AccountId& id);          // opens it if necessary
    [[nodiscard]] const LimitAccount* find(const AccountId& id) const; // null unless it is open
    // The caller may erase accounts that are idle.
    [[nodiscard]] std::map<AccountId, LimitAccount>& accounts() noexcept { return accounts_; }

    // Gives the job a slot and a token of each of the accounts, or nothing if one has none left.
    [[nodiscard]] bool charge(const Job& job, std::span<const AccountId> ids, Allowance& allowance);
    // Frees what no job was charged for. Call it once for each allowance, even after an error.
    void close(const Allowance& allowance, Time now);
    // Counts a job that started before there was a limit.
    void adopt(const Job& job, const AccountId& id);
    // Frees the job's slots, and refunds its tokens if it is `unstarted`. Returns whether it had any.
    bool finish(const Job& job, bool unstarted, Time now) noexcept;

private:
    struct Charge {
        AccountId account;
        LimitAccount::Grant grant = {}; // empty if the job was adopted
    };

    [[nodiscard]] Limit limit_for(const AccountId& id) const;

    std::chrono::milliseconds lease_;
    std::vector<Limit> limits_;
    std::map<AccountId, Limit> own_limits_;
    std::multiset<LimitAccount::Duration> own_leads_;
    std::size_t own_concurrencies_ = 0;
    std::map<AccountId, LimitAccount> accounts_;
    std::multimap<const Job*, Charge> charges_;
};

} // namespace rowq::detail::limits
