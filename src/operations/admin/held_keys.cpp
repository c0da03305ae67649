#include "operations/admin/held_keys.hpp"

#include "core/storage/query/bind.hpp"
#include "operations/admin/pauses.hpp"
#include "operations/sql/key_queries.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace rowq::detail::admin {

using sql::KeyState;

namespace {

constexpr std::int64_t jobs_per_page = 5'000;
constexpr std::size_t keys_per_query = 500; // MariaDB turns a list of 1,000 into a join

// The description may not have the order that the subscriptions have chosen.
Ordering order_of_queue(const JobTables& tables, const std::string& queue) {
    for (const auto& worker : tables.live().workers) {
        for (const auto& one : worker.subscriptions) {
            if (one.serves(queue) && orders_by_key(one.order)) return one.order;
        }
    }
    return tables.target().table.ordering();
}

} // namespace

KeyHeads::KeyHeads(const JobTables& tables, std::string queue)
    : target_(tables.target()), queue_(std::move(queue)) {
    const auto order = order_of_queue(tables, queue_);
    if (!ordered_.keyed() || !orders_by_key(order) || fifo_order_of(order) == FifoOrder::relaxed)
        return;
    ordered_.order_by_key(fifo_order_of(order));
    if (sql::has_key_index(target_.dialect, ordered_, target_.catalog))
        plan_ = sql::key_survey_plan(target_.dialect, ordered_, target_.catalog, true);
}

const sql::CatalogIndex* KeyHeads::index() const {
    const TableSpec by_key =
        exist() ? ordered_ : target_.table.with_key_access(KeyAccess::each_key);
    return sql::choose_claim_index(target_.dialect, by_key, target_.catalog).index;
}

// Looking up the head of a key costs as much as reading about 30 jobs in a row.
bool KeyHeads::read_all(std::size_t max_keys, const Visit& visit) const {
    constexpr std::size_t jobs_per_lookup = 30;
    bool are_keys_small = true;
    Page page;
    for (std::size_t keys = 0; plan_ && keys < max_keys; keys += page.keys) {
        page = are_keys_small ? read_by_rows(page.last_key, visit)
                              : read_by_keys(page.last_key, visit);
        if (std::holds_alternative<Null>(page.last_key)) return true;
        are_keys_small = are_keys_small && page.keys * jobs_per_lookup > jobs_per_page;
    }
    return !plan_;
}

// Only a key with both delayed and other jobs needs a look at its head. So does the last, which may have more jobs.
KeyHeads::Page KeyHeads::read_by_rows(const Value& after, const Visit& visit) const {
    const sql::TableSql t{target_.dialect, ordered_, target_.catalog};
    const auto rows = fetch(sql::select_key_summaries(t, after, jobs_per_page), {});
    std::vector<std::string> unclear;
    std::int64_t jobs = 0;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto all = as_integer(rows.at(i, 1)).value_or(0);
        const auto delayed = as_integer(rows.at(i, 2)).value_or(0);
        jobs += all;
        auto key = as_id(rows.at(i, 0));
        if (!key) continue;
        if (jobs == jobs_per_page || (delayed > 0 && delayed < all))
            unclear.push_back(rowq::to_string(*key));
        else if (delayed == 0)
            visit(
                {std::move(*key), KeyState::free,
                 ordered_.time(Role::due_at).decode(rows.at(i, 3))});
    }
    for (std::span rest(unclear); !rest.empty();) {
        const auto some = rest.first(std::min(rest.size(), keys_per_query));
        rest = rest.subspan(some.size());
        for (auto& head : read(some)) visit(std::move(head));
    }
    return {rows.rows(), jobs == jobs_per_page ? rows.at(rows.rows() - 1, 0) : Value()};
}

KeyHeads::Page KeyHeads::read_by_keys(const Value& after, const Visit& visit) const {
    const query::Inputs inputs{.limit = 2'000, .key = after};
    const auto rows = fetch(plan_.value().next_page, inputs);
    std::int64_t size = 0;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        size += as_integer(rows.at(i, 3)).value_or(1);
        if (auto head = head_at(rows, i)) visit(std::move(*head));
    }
    return {rows.rows(), size < inputs.limit ? Value() : rows.at(rows.rows() - 1, 0)};
}

std::vector<KeyHeads::Head> KeyHeads::read(std::span<const std::string> keys) const {
    std::vector<Head> heads;
    std::vector<Id> listed;
    for (const auto& name : keys) {
        if (auto key = plan_ ? sql::key_named(plan_->key_type, name) : std::nullopt)
            listed.push_back(std::move(*key));
    }
    if (listed.empty()) return heads;
    const auto rows = fetch(
        plan_.value().listed_keys,
        {.limit = std::ssize(listed), .ids = sql::list_of_keys(target_.dialect, listed)});
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        if (auto head = head_at(rows, i)) heads.push_back(std::move(*head));
    }
    return heads;
}

db::Result KeyHeads::fetch(const sql::Statement& statement, query::Inputs inputs) const {
    inputs.subscription_queue = queue_;
    inputs.now = target_.now;
    return read_unless_locked(target_.database, std::array{query::bind(statement, inputs)}).front();
}

std::optional<KeyHeads::Head> KeyHeads::head_at(const db::Result& rows, std::size_t row) const {
    auto key = as_id(rows.at(row, 0));
    const auto state = sql::read_key_state(rows.at(row, 1));
    if (!key || !state) return std::nullopt;
    const auto due_at = ordered_.time(Role::due_at).decode(rows.at(row, 2));
    return Head{std::move(*key), *state, lifecycle::is_wait_mark(due_at) ? std::nullopt : due_at};
}

std::optional<SplitJobs> HeldJobCounter::split(const std::string& queue, bool counts_paused) {
    constexpr std::size_t max_keys = 200'000;
    if (!tables_.target().table.keyed()) return std::nullopt;
    const KeyHeads heads(tables_, queue);
    auto held = paused_keys(queue);
    const std::set<Id> paused(held.begin(), held.end());
    if (!counts_paused) held.clear();
    std::vector<KeyHeads::Head> others;
    const bool has_all_keys =
        heads.read_all(exact_ ? SIZE_MAX : max_keys, [&](KeyHeads::Head head) {
            if (paused.contains(head.key)) return;
            if (head.state == KeyState::delayed)
                held.push_back(std::move(head.key));
            else
                others.push_back(std::move(head));
        });

    SplitJobs jobs;
    count_keys(queue, heads.index(), held, jobs.held, nullptr);
    if (jobs.held.count.value == 0) return std::nullopt;
    if (heads.exist()) {
        // The oldest jobs must be among those that are read.
        std::ranges::sort(others, {}, &KeyHeads::Head::due_at);
        std::vector<Id> keys;
        for (auto& head : others) keys.push_back(std::move(head.key));
        count_keys(
            queue, heads.index(), std::span(keys).first(std::min<std::size_t>(keys.size(), 1)),
            jobs.due, &jobs);
        if (!keys.empty())
            count_keys(queue, heads.index(), std::span(keys).subspan(1), jobs.due, &jobs);
    } else {
        add(sql::select_due_jobs_of_other_keys(tables_.view(), queue, held, max_jobs()), jobs.due,
            &jobs);
    }
    for (auto* sum : {&jobs.held, &jobs.due}) {
        if (!has_all_keys || sum->count.value >= max_jobs())
            sum->count.accuracy = Count::Accuracy::at_least;
    }
    return jobs;
}

std::vector<Id> HeldJobCounter::paused_keys(const std::string& queue) {
    const Target& target = tables_.target();
    if (!pauses_)
        pauses_ = tables_.live().available ? read_key_pauses(target.database, target.table)
                                           : std::vector<Pause>();
    if (pauses_->empty()) return {};
    const auto* column = tables_.view().t.find(Role::partition_key);
    const auto type = sql::key_type_of(target.dialect, column);
    std::set<Id> keys;
    for (const auto& pause : *pauses_) {
        if (!type || pause.queue.value_or(queue) != queue) continue;
        if (auto key = sql::key_named(*type, pause.partition_key.value()))
            keys.insert(std::move(*key));
    }
    return {keys.begin(), keys.end()};
}

void HeldJobCounter::count_keys(
    const std::string& queue, const sql::CatalogIndex* index, std::span<const Id> keys,
    DueJobs& sum, SplitJobs* by_kind) const {
    while (!keys.empty() && sum.count.value < max_jobs()) {
        const auto some = keys.first(std::min(keys.size(), keys_per_query));
        keys = keys.subspan(some.size());
        add(sql::select_due_jobs_of_keys(
                tables_.view(), index, queue, some, max_jobs() - sum.count.value),
            sum, by_kind);
    }
}

void HeldJobCounter::add(const sql::Statement& select, DueJobs& sum, SplitJobs* by_kind) const {
    const TableSpec& table = tables_.target().table;
    const auto rows = tables_.read(select);
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        auto since = table.time(Role::due_at).decode(rows.at(i, 1));
        if (!since) since = table.time(Role::created_at).decode(rows.at(i, 2));
        const auto add_to = [&](DueJobs& jobs) {
            if (++jobs.count.value > 1 && (!since || since >= jobs.oldest)) return;
            jobs.oldest = since;
            jobs.oldest_job = query::decode_id(select, rows.at(i, 0));
        };
        add_to(sum);
        if (by_kind != nullptr) add_to(by_kind->due_by_kind[as_text(rows.at(i, 3)).value_or("")]);
    }
}

} // namespace rowq::detail::admin
