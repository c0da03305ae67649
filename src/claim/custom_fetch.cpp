// After each claim, loads the contents of all claimed jobs with one custom `fetch` statement.
#include "claim/custom_fetch.hpp"

#include "claim/unclaimable_rows.hpp"

#include <map>
#include <span>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

namespace {

class FetchingClaims final : public Claims {
public:
    using Report = std::function<void(const Error&)>;

    FetchingClaims(const Queue& queue, std::unique_ptr<Claims> claims, Report report)
        : queue_(queue), claims_(std::move(claims)), report_(std::move(report)) {}

    Claimed claim(std::size_t n, std::stop_token stop) override {
        return filled(claims_->claim(n, std::move(stop)));
    }
    std::size_t max_prefetch() const noexcept override { return claims_->max_prefetch(); }
    void settle(Finished finished, bool flush_now) override {
        claims_->settle(std::move(finished), flush_now);
    }
    void settle_batch(std::vector<Finished> batch, bool flush_now) override {
        claims_->settle_batch(std::move(batch), flush_now);
    }
    std::optional<Claimed> settle_and_claim(Finished finished, std::stop_token stop) override {
        auto claimed = claims_->settle_and_claim(std::move(finished), std::move(stop));
        return claimed ? std::optional(filled(std::move(*claimed))) : std::nullopt;
    }
    void release(Held& held, bool unstarted) override { claims_->release(held, unstarted); }
    void wake(std::string_view group) override { claims_->wake(group); }
    void poll_all_groups() override { claims_->poll_all_groups(); }
    void abandon() noexcept override { claims_->abandon(); }

private:
    [[nodiscard]] Claimed filled(Claimed claimed) {
        if (claimed.rows.empty()) return claimed;
        try {
            fill(claimed);
        } catch (...) {
            for (auto& held : claimed.rows) release(*held, true);
            throw;
        }
        return claimed;
    }

    // If one row makes the statement fail, fetches each row separately so that the others can run.
    // Jobs that are not fetched have no content and later fail to decode.
    void fill(Claimed& claimed) const {
        std::vector<Held*> rows;
        for (const auto& held : claimed.rows) rows.push_back(held.get());
        try {
            return fill(rows);
        } catch (const Error& error) {
            if (!is_for_a_row(queue_, error)) throw;
        }
        for (auto* held : rows) {
            try {
                fill(std::span(&held, 1));
            } catch (const Error& error) {
                if (!is_for_a_row(queue_, error)) throw;
                report_(queue_.located(error, held->content.id));
            }
        }
    }

    void fill(std::span<Held* const> rows) const {
        std::vector<Id> ids;
        for (const auto* held : rows) ids.push_back(held->content.id);
        Inputs inputs;
        inputs.ids = queue_.dialect.list_of(ids);
        const auto& fetch = queue_.statements.fetch;
        auto found = query::ask(queue_.database, fetch, inputs);
        std::map<Id, Content> contents;
        for (std::size_t i = 0; i < found.rows(); ++i) {
            auto content = read_claimed(fetch.statement(), found, i).content;
            contents.emplace(content.id, std::move(content));
        }
        for (auto* held : rows) {
            const auto content = contents.find(held->content.id);
            if (content == contents.end()) continue;
            held->content.payload = std::move(content->second.payload);
            held->content.row = std::move(content->second.row);
        }
    }

    const Queue& queue_;
    std::unique_ptr<Claims> claims_;
    Report report_;
};

} // namespace

std::unique_ptr<Claims> fetching_claims(
    const Queue& queue, std::unique_ptr<Claims> claims, std::function<void(const Error&)> report) {
    return std::make_unique<FetchingClaims>(queue, std::move(claims), std::move(report));
}

} // namespace rowq::detail::claim
