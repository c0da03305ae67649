// Keeps a subscription's statements valid while its table is migrated.
#include "claim/schema_tracker.hpp"

#include "claim/open_queue.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

namespace {

constexpr std::chrono::seconds catalog_poll_interval{5};

// A failure is not reported here: the statement that runs next reports the underlying problem.
std::optional<db::Result> try_read_catalog(const Queue& queue, sql::Statement statement) {
    try {
        return query::ask(queue.database, Prepared(std::move(statement)), {});
    } catch (const Error&) {
        return std::nullopt;
    }
}

class SchemaTrackingClaims final : public Claims {
public:
    SchemaTrackingClaims(const Queue& queue, std::unique_ptr<Claims> claims)
        : queue_(queue), claims_(std::move(claims)) {}

    Claimed claim(std::size_t n, std::stop_token stop) override {
        queue_.schema->poll_missing_indexes(queue_);
        return retry_on_schema_change(queue_, [&] { return claims_->claim(n, stop); });
    }

    // An exception comes from the claim: the settlement reports to its owner.
    std::optional<Claimed> settle_and_claim(Finished finished, std::stop_token stop) override {
        queue_.schema->poll_missing_indexes(queue_);
        try {
            return claims_->settle_and_claim(std::move(finished), stop);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::schema) throw;
        }
        return claim(1, std::move(stop));
    }

    std::size_t max_prefetch() const noexcept override { return claims_->max_prefetch(); }
    void settle(Finished finished, bool flush_now) override {
        claims_->settle(std::move(finished), flush_now);
    }
    void settle_batch(std::vector<Finished> batch, bool flush_now) override {
        claims_->settle_batch(std::move(batch), flush_now);
    }
    void release(Held& held, bool unstarted) override { claims_->release(held, unstarted); }
    void wake(std::string_view group) override { claims_->wake(group); }
    void poll_all_groups() override { claims_->poll_all_groups(); }
    void abandon() noexcept override { claims_->abandon(); }

private:
    const Queue& queue_;
    std::unique_ptr<Claims> claims_;
};

} // namespace

SchemaTracker::SchemaTracker(const Queue& queue, sql::Catalog catalog, std::string dead_letter)
    : dead_letter_(std::move(dead_letter)), catalog_(std::move(catalog)) {
    schedule_index_poll(queue);
}

void SchemaTracker::refresh_indexes(const Queue& queue) {
    if (!queue.dialect.index_features().hints) return;
    const std::lock_guard lock(mutex_);
    if (const auto rows = try_read_catalog(queue, queue.dialect.catalog_indexes(queue.table))) {
        auto indexes = sql::read_catalog({}, 0, rows->values, rows->columns).indexes;
        if (indexes != catalog_.indexes) {
            catalog_.indexes = std::move(indexes);
            regenerate(queue);
        }
    }
    schedule_index_poll(queue);
}

void SchemaTracker::poll_missing_indexes(const Queue& queue) {
    auto due = next_index_poll_.load();
    if (due == Time::max()) return;
    const auto now = Time::clock::now();
    if (now >= due && next_index_poll_.compare_exchange_strong(due, now + catalog_poll_interval))
        refresh_indexes(queue);
}

void SchemaTracker::refresh_columns(const Queue& queue) {
    if (dead_letter_.empty() || queue.table.moves_dead_letters_to_queue()) return;
    const std::lock_guard lock(mutex_);
    if (Time::clock::now() < next_column_read_) return;
    const auto rows = try_read_catalog(queue, queue.dialect.catalog_columns(queue.table));
    if (!rows) {
        // During an outage, a batch of moves must not wait for one timeout each.
        next_column_read_ = Time::clock::now() + catalog_poll_interval;
        return;
    }
    auto current = sql::read_catalog(rows->values, rows->columns, {}, 0);
    for (const auto& required : queue.table.columns()) {
        if (current.find(required.name) == nullptr) return;
    }
    // Nullability decides which claim statements exist, and that is fixed at the start.
    for (auto& column : current.columns) {
        if (const auto* known = catalog_.find(column.name)) column.nullable = known->nullable;
    }
    if (current.columns == catalog_.columns) return;
    catalog_.columns = std::move(current.columns);
    regenerate(queue);
}

void SchemaTracker::regenerate(const Queue& queue) const {
    replace_texts(queue.statements, queue.dialect.statements(queue.table, catalog_, dead_letter_));
}

void SchemaTracker::schedule_index_poll(const Queue& queue) {
    const bool missing = queue.dialect.index_features().hints &&
                         !queue.dialect.index_advice(queue.table, catalog_).empty();
    next_index_poll_ = missing ? Time::clock::now() + catalog_poll_interval : Time::max();
}

std::unique_ptr<Claims> schema_tracking_claims(const Queue& queue, std::unique_ptr<Claims> claims) {
    return std::make_unique<SchemaTrackingClaims>(queue, std::move(claims));
}

} // namespace rowq::detail::claim
