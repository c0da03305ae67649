#include "storage/query/shard_map.hpp"

#include "foundation/base/backoff.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/sql/postgres/citus.hpp"
#include "storage/sql/shards.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::query {

using namespace std::chrono_literals;

std::string shard_list(std::span<const Shard> shards) {
    std::vector<Id> listed;
    for (const Shard shard : shards) listed.emplace_back(std::int64_t{shard});
    return sql::postgres_dialect().list_of(listed);
}

ShardMap::ShardMap(
    db::Database& database, TableSpec table, std::chrono::milliseconds timeout,
    std::chrono::milliseconds backoff)
    : database_(database), table_(std::move(table)), timeout_(timeout), backoff_(backoff) {}

std::vector<ShardMap::Node> ShardMap::read_nodes() const {
    std::vector<Node> found;
    if (fetch(database_, sql::select_citus_extension(), {}).rows() > 0) {
        const auto rows = fetch(database_, sql::select_shard_placements(table_), {});
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto name = as_text(rows.at(i, 0)).value_or("");
            if (found.empty() || found.back().name != name)
                found.push_back({name, as_bool(rows.at(i, 1)) == true});
            found.back().shards.push_back(
                static_cast<Shard>(as_integer(rows.at(i, 2)).value_or(0)));
        }
    }
    if (found.empty()) found.push_back({"", true, {all_shards.begin(), all_shards.end()}});
    return found;
}

std::vector<ShardMap::Node> ShardMap::nodes() {
    std::unique_lock lock(mutex_);
    if (database_.timeline().now() < read_again_at_) return nodes_;
    lock.unlock();
    auto found = read_nodes();
    lock.lock();
    for (auto& node : found) {
        const auto known = std::ranges::find(nodes_, node.name, &Node::name);
        if (known == nodes_.end() || node.is_local) continue;
        node = {node.name, false, node.shards, known->failure, known->check_at};
    }
    read_again_at_ = database_.timeline().now() + 5s;
    return nodes_ = std::move(found);
}

ShardMap::Node& ShardMap::node_of(Shard shard) {
    const auto found = std::ranges::find_if(
        nodes_, [&](const Node& node) { return std::ranges::count(node.shards, shard) > 0; });
    return found != nodes_.end() ? *found : nodes_.front();
}

db::RunOptions ShardMap::admit(Shard shard, db::RunOptions limits) {
    const std::lock_guard lock(mutex_);
    const Node& node = node_of(shard);
    if (node.failure) throw Error(*node.failure);
    limits.stays_local = node.is_local;
    limits.retries_timeouts = false;
    if (!node.is_local) limits.response = std::min(limits.response, timeout_);
    return limits;
}

// The pool handles failures of the local node. If one is mistaken for that of another node, the first
// probe corrects it.
void ShardMap::record_failure(Shard shard, const Error& error) {
    const std::lock_guard lock(mutex_);
    Node& node = node_of(shard);
    if (!error.connection_lost() || node.is_local) return;
    auto details = error.details();
    details.outcome_unknown = false; // it is thrown for statements that are not sent
    node.failure = Error(
        error.code(), fmt::format("the data node {} does not answer: {}", node.name, error.text()),
        std::move(details));
    node.check_at = database_.timeline().now() + backoff_;
}

bool ShardMap::is_down(Shard shard) {
    const std::lock_guard lock(mutex_);
    return node_of(shard).failure.has_value();
}

bool ShardMap::all_answer() {
    const std::lock_guard lock(mutex_);
    return std::ranges::none_of(nodes_, [](const Node& node) { return node.failure.has_value(); });
}

// Whether a probe is due. Only one caller gets it, so that a node that hangs does not hold up all.
bool ShardMap::takes_probe(const Node& node) {
    const std::lock_guard lock(mutex_);
    Time& due = node_of(node.shards.front()).check_at;
    const Time now = database_.timeline().now();
    if (now < due) return false;
    due = now + timeout_;
    return true;
}

std::optional<Error> ShardMap::probe(const Node& node) {
    const Shard shard = node.shards.front();
    const db::Query query(sql::select_nothing_in_shard({sql::postgres_dialect(), table_}, shard));
    try {
        database_.read(
            std::array{db::make_call(query)},
            {.response = node.failure ? std::min(timeout_, 2000ms) : timeout_,
             .lock = 100ms,
             .retries_timeouts = false});
    } catch (const Error& error) {
        record_failure(shard, error);
        if (error.connection_lost() || error.code() == ErrorCode::connect) return error;
    }
    const std::lock_guard lock(mutex_);
    Node& known = node_of(shard);
    known = {known.name, known.is_local, known.shards, {}, database_.timeline().now() + 1s};
    return std::nullopt;
}

void ShardMap::probe_failed_nodes() {
    for (const auto& node : nodes()) {
        if (node.failure && takes_probe(node)) probe(node);
    }
}

ShardMap::Node ShardMap::node_for_new_jobs() {
    auto all = nodes();
    if (const auto local = std::ranges::find_if(all, &Node::is_local); local != all.end())
        return *local;
    for (;;) {
        const auto node =
            all.begin() + static_cast<std::ptrdiff_t>(
                              runtime::Timeline::real().jitter() * static_cast<double>(all.size()));
        const bool answers = takes_probe(*node) ? !probe(*node) : !node->failure;
        if (answers || all.size() == 1) return *node;
        all.erase(node);
    }
}

std::optional<Shard> ShardMap::shard_of(const Id& job, const db::RunOptions& limits) {
    if (!is_sharded_) return Shard{0};
    const auto select = sql::select_shard_of_job({sql::postgres_dialect(), table_});
    std::optional<Error> failure;
    for (const auto& node : nodes()) try {
            Inputs inputs{.id = job};
            inputs.ids = shard_list(node.shards);
            const auto found = run(node.shards.front(), limits, [&](const auto& adapted) {
                return database_.read(std::array{query::bind(select, inputs)}, adapted).front();
            });
            if (found.rows() > 0) return static_cast<Shard>(as_integer(found.at(0, 0)).value_or(0));
        } catch (const Error& error) {
            failure = error;
        }
    if (failure) throw Error(*failure);
    return std::nullopt;
}

void ShardMap::require_two_phase_commit(const RunCall& run, Shard shard) {
    if (!is_sharded_) return;
    std::unique_lock lock(mutex_);
    auto among = node_of(shard).shards;
    lock.unlock();
    if (among.size() < 2) among.assign(all_shards.begin(), all_shards.end());
    const auto position = static_cast<std::size_t>(std::ranges::find(among, shard) - among.begin());
    const std::array both{shard, among[(position + 1) % among.size()]};
    const auto statement = sql::update_nothing_in_shards({sql::postgres_dialect(), table_});
    run(query::bind(statement, {.ids = shard_list(both)}));
}

} // namespace rowq::detail::query
