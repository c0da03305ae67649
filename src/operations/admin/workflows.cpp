#include "operations/admin/workflows.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "features/workflow/effects.hpp"
#include "features/workflow/sql/job_groups.hpp"
#include "features/workflow/sql/workflow_queries.hpp"
#include "operations/admin/doctor/examination.hpp"
#include "operations/admin/job_list.hpp"

#include <algorithm>
#include <array>

namespace rowq::detail::admin {

namespace {

WorkflowNode::Type type_of_owner(std::string_view owner) {
    using Type = WorkflowNode::Type;
    if (owner.starts_with(sql::owner::job)) return Type::job;
    if (owner.starts_with(sql::owner::job_group)) return Type::job_group;
    if (owner.starts_with(sql::owner::signal)) return Type::signal;
    return owner.starts_with(sql::owner::sleep) ? Type::sleep : Type::event;
}

bool is_job_or_group(WorkflowNode::Type type) {
    return type == WorkflowNode::Type::job || type == WorkflowNode::Type::job_group;
}

// Fills in what follows from a node's promise and row.
void derive_node_state(WorkflowReader::Node& node) {
    auto& shown = node.shown;
    const auto& promise = node.promise;
    if (!is_job_or_group(shown.type)) {
        node.ended = promise.has_value();
        shown.state = node.ended ? "sent" : "pending";
        return;
    }
    node.ended = !promise || promise->state != ResultState::pending;
    node.failed = !promise || (node.ended && promise->state != ResultState::done);
    // The row of a dead letter looks due, and that of a dropped job done.
    if (node.job && !(promise && node.ended))
        shown.state = to_string(node.job->state);
    else
        shown.state = promise ? to_string(promise->state) : "missing";
    shown.kind = shortened(
        node.job  ? node.job->kind
        : promise ? promise->kind
                  : "",
        workflow::max_name_bytes);
}

// Searches breadth first, along the edges and against them, so that the nearest nodes are kept.
class GraphSearch {
public:
    explicit GraphSearch(WorkflowReader& reader) : reader_(reader) {}

    WorkflowGraph around(const std::string& start) && {
        owners_ = {start};
        for (std::size_t next = 0, loaded = 0; next < owners_.size(); ++next) {
            if (next == loaded) {
                reader_.load(owners_);
                loaded = owners_.size();
            }
            const std::string owner = owners_[next]; // expand() appends
            expand(owner, next == 0 ? 12 : 6);
        }
        return std::move(graph_);
    }

private:
    using Relation = WorkflowGraph::Relation;
    static constexpr std::size_t max_nodes = 50;

    // Follows up to `width` edges in each direction. Jobs that share only an event are unrelated.
    void expand(const std::string& owner, std::size_t width) {
        const auto& node = reader_.node(owner);
        const auto& shown = graph_.nodes.emplace_back(node.shown);
        if (!is_job_or_group(shown.type)) return;
        if (node.promise && !node.promise->job_group.empty())
            link(
                owner, sql::owner::of(sql::owner::job_group, node.promise->job_group),
                Relation::member);
        if (shown.type == WorkflowNode::Type::job)
            link_waits(sql::select_waits_of(sql_, shown.name, width + 1), width);
        else
            link_members(owner, width);
        link_waits(sql::select_waits_for(sql_, owner, width + 1), width);
    }

    void link_waits(const sql::Statement& select, std::size_t width) {
        auto waits = sql::WorkflowSql::read_waits(reader_.store().read(select));
        keep_first(waits, width);
        for (const auto& wait : waits) {
            // The steps show sleeps, and how the earlier waits for events have ended.
            const auto type = type_of_owner(wait.owner);
            if (type == WorkflowNode::Type::sleep || (!is_job_or_group(type) && wait.version <= 0))
                continue;
            link(
                wait.owner, sql::owner::of(sql::owner::job, wait.job),
                wait.is_for_parent() ? Relation::after : Relation::await);
        }
    }

    void link_members(const std::string& group, std::size_t width) {
        using enum ResultState;
        constexpr std::array states{dead, dropped, pending, cancelled, expired, deleted, done};
        auto members = sql::WorkflowSql::read_promises(reader_.store().read(
            sql::sample_members(sql_, sql::owner::subject(group), states, width + 1)));
        keep_first(members, width);
        std::ranges::sort(members, {}, &sql::Promise::ordinal);
        for (const auto& member : members) link(member.owner, group, Relation::member);
    }

    void keep_first(auto& rows, std::size_t count) {
        graph_.truncated |= rows.size() > count;
        rows.resize(std::min(rows.size(), count));
    }

    void link(const std::string& from, const std::string& to, Relation relation) {
        const WorkflowGraph::Edge edge{index_of(from), index_of(to), relation};
        if (edge.from == max_nodes || edge.to == max_nodes)
            graph_.truncated = true;
        else if (linked_.emplace(edge.from, edge.to).second)
            graph_.edges.push_back(edge);
    }

    // Returns max_nodes if there is no room for a new node.
    std::size_t index_of(const std::string& owner) {
        const auto index =
            static_cast<std::size_t>(std::ranges::find(owners_, owner) - owners_.begin());
        if (index == owners_.size() && index < max_nodes) owners_.push_back(owner);
        return index;
    }

    WorkflowReader& reader_;
    const sql::WorkflowSql& sql_ = reader_.store().statements();
    workflow::Names owners_; // in the order of the nodes
    std::set<std::pair<std::size_t, std::size_t>> linked_;
    WorkflowGraph graph_;
};

const char* step_type_name(workflow::CallName::Type type) {
    using Type = workflow::CallName::Type;
    switch (type) {
    case Type::step:
    case Type::parallel: return "step";
    case Type::sleep: return "sleep";
    case Type::event: return "event";
    case Type::signal: return "signal";
    case Type::any: return "any";
    default: return "await";
    }
}

// Decodes a row of sql::select_steps().
std::optional<workflow::Record> read_record(std::span<const Value> row) {
    sql::Promise promise{
        .name = as_text(row[0]).value_or(""),
        .state = static_cast<ResultState>(as_integer(row[4]).value_or(0)),
        .call = sql::StoredCall::read(row.subspan(5))};
    if (as_bool(row[2]) == true) promise.value = as_text(row[1]).value_or("");
    return workflow::Record::decode(std::move(promise));
}

const char* step_state_name(const workflow::Record& record, Timestamp now) {
    using State = workflow::Record::State;
    if (record.state == State::done)
        return record.call.type == workflow::CallName::Type::sleep && record.until > now ? "pending"
                                                                                         : "done";
    if (record.state == State::open) return record.failed_attempts > 0 ? "retrying" : "pending";
    return record.call.is_wait() && !record.value ? "timed_out" : "failed";
}

StepInfo describe_step(const workflow::Record& record, Timestamp now) {
    using State = workflow::Record::State;
    StepInfo step{
        .name = record.label(),
        .type = step_type_name(record.call.type),
        .state = step_state_name(record, now),
        .deadline = record.until,
        .failed_attempts = record.failed_attempts,
        .permanent = record.state == State::failed || record.state == State::in_transaction};
    const auto value = record.value.value_or("");
    std::string_view fields = value;
    if (value.empty() || step.type == "await") return step;
    if (step.type == "any")
        step.value = sql::owner::display_name(workflow::take_field(fields));
    else
        step.value = record.state == State::done ? value : workflow::take_field(fields);
    return step;
}

} // namespace

std::shared_ptr<const Clock> clock_at(const Target& target) {
    struct Stopped final : Clock {
        explicit Stopped(Timestamp at) : time(at) {}
        [[nodiscard]] Timestamp now() const override { return time; }
        Timestamp time;
    };
    return std::make_shared<Stopped>(target.now);
}

transition::TransitionEffects transition_effects(const Target& target) {
    return workflow::transition_effects(std::make_shared<workflow::Store>(
        target.connection, clock_at(target), std::weak_ptr<notify::Notifier>(), target.table));
}

WorkflowReader::WorkflowReader(const JobTables& tables)
    : tables_(tables),
      now_(tables.target().now),
      database_(std::make_shared<ReadOnlyDatabase>(tables.target().connection)),
      store_(database_, clock_at(tables.target()), {}, tables.target().table) {}

bool WorkflowReader::is_available() try {
    for (const auto table : {sql::promises_table, sql::waits_table})
        static_cast<void>(store_.read(store_.statements().control().select_nothing_from(table)));
    return true;
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return false;
}

void WorkflowReader::load(const workflow::Names& owners) {
    workflow::Names unread;
    std::vector<Id> ids;
    for (const auto& owner : owners) {
        const WorkflowNode shown{type_of_owner(owner), sql::owner::display_name(owner)};
        if (!nodes_.try_emplace(owner, Node{shown}).second) continue;
        unread.push_back(owner);
        if (shown.type == WorkflowNode::Type::job) ids.emplace_back(shown.name);
    }
    std::map<std::string, JobInfo> jobs;
    if (const auto filter = tables_.checked({.ids = ids})) {
        for (auto& [id, job] : read_job_infos(tables_, tables_.view(), *filter, 0))
            jobs[sql::owner::of(sql::owner::job, rowq::to_string(id))] = std::move(job);
    }
    auto reader = rows();
    auto promises = reader.promises(unread);
    reader.omit_reused_ids(promises);
    for (const auto& owner : unread) {
        Node& one = nodes_.at(owner);
        if (auto job = jobs.extract(owner)) one.job = std::move(job.mapped());
        if (auto promise = promises.extract(owner)) one.promise = std::move(promise.mapped());
        if (one.promise && one.shown.type == WorkflowNode::Type::job_group &&
            one.promise->state == ResultState::deleted)
            one.promise.reset();
        if (one.promise && !reader.was_corrected(owner)) one.changed_at = one.promise->changed_at;
        derive_node_state(one);
    }
}

const WorkflowReader::Node& WorkflowReader::node(const std::string& owner) {
    if (!nodes_.contains(owner)) load({owner});
    Node& found = nodes_.at(owner);
    if (found.shown.type == WorkflowNode::Type::job_group && found.promise &&
        !found.shown.job_group)
        count_members(found);
    return found;
}

void WorkflowReader::count_members(Node& group) {
    auto [counts, changed_at, pending_members] = rows().census(group.promise.value());
    group.changed_at = changed_at;
    group.pending_members = std::move(pending_members);
    group.ended = counts.complete();
    group.failed = group.ended && !counts.succeeded();
    group.shown.state = job_group_state(counts);
    group.shown.job_group = std::move(counts);
}

JobWait WorkflowReader::describe(const sql::Wait& wait) {
    const Node& target = node(wait.owner);
    JobWait described{
        target.shown, target.ended, target.failed, wait.until,
        wait.relation == sql::Wait::Relation::awaits_any};
    if (target.ended || !wait.until || wait.until > now_) return described;
    described.ended = true;
    described.target.state = target.shown.type == WorkflowNode::Type::sleep ? "done" : "timed_out";
    return described;
}

std::vector<JobWait> WorkflowReader::waits_of(const std::string& job) {
    auto waits = sql::WorkflowSql::read_waits(
        store_.read(sql::select_waits_of(store_.statements(), job, workflow::max_parents + 1)));
    std::erase_if(waits, [](const sql::Wait& wait) { return wait.version <= 0; });
    workflow::Names owners;
    for (const auto& wait : waits) owners.push_back(wait.owner);
    load(owners);
    std::vector<JobWait> described;
    for (const auto& wait : waits) described.push_back(describe(wait));
    std::ranges::stable_sort(described, {}, &JobWait::ended);
    return described;
}

void WorkflowReader::add_steps(
    const std::string& job, std::size_t value_bytes, JobWorkflow& found) {
    constexpr std::size_t max_steps = 200, owner_bytes = 300;
    const auto rows = store_.read(sql::select_steps(
        store_.statements(), job, std::clamp(value_bytes, owner_bytes, max_value_bytes) + 1,
        max_steps + 1));
    std::optional<std::string> incarnation;
    for (const auto& row : workflow::Reader(store_).jobs({job}))
        incarnation = row.second.incarnation;
    std::map<std::pair<std::size_t, std::string>, StepInfo> in_order;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto record = read_record(rows.row(i));
        if (!record || record->key.incarnation != incarnation.value_or(record->key.incarnation))
            continue;
        incarnation = record->key.incarnation;
        found.more_steps = i == max_steps;
        if (found.more_steps || record->key.type != workflow::RecordKey::Type::entry ||
            !(record->is_step() || record->call.is_wait()))
            continue;
        auto& step = in_order[{record->key.position, record->key.name}];
        step = describe_step(*record, now_);
        step.recorded_at = clamped_time<std::chrono::microseconds>(rows.at(i, 3));
        step.value_truncated = truncate_value(step.value, value_bytes);
    }
    for (auto& one : in_order) found.steps.push_back(std::move(one.second));
    add_unread_signals(job, incarnation.value_or(""), value_bytes, found);
}

void WorkflowReader::add_unread_signals(
    const std::string& job, const std::string& incarnation, std::size_t value_bytes,
    JobWorkflow& found) {
    constexpr std::size_t max_signals = 50;
    for (auto& signal : sql::WorkflowSql::read_promises(
             store_.read(sql::select_signals_of(store_.statements(), job, max_signals)))) {
        if (sql::owner::job_of(signal.owner) != job ||
            !workflow::RecordKey::may_belong_to(signal.name, incarnation))
            continue;
        auto& unread = found.steps.emplace_back(StepInfo{
            .name = sql::owner::display_name(signal.owner),
            .type = "signal",
            .state = "unread",
            .value = std::move(signal.value),
            .recorded_at = signal.changed_at});
        unread.value_truncated = truncate_value(unread.value, value_bytes);
    }
}

std::optional<StepInfo> WorkflowReader::last_failed_step(const std::string& job) {
    JobWorkflow found;
    add_steps(job, 0, found);
    std::erase_if(found.steps, [](const StepInfo& one) {
        return one.state != "failed" && one.state != "timed_out";
    });
    return found.steps.empty() ? std::nullopt : std::optional(found.steps.back());
}

std::optional<JobWorkflow> WorkflowReader::workflow_of(const Id& id, std::size_t value_bytes) {
    const auto canonical = canonical_id(tables_.target(), id);
    if (!canonical || !is_available()) return std::nullopt;
    const auto job = rowq::to_string(*canonical), owner = sql::owner::of(sql::owner::job, job);
    JobWorkflow found;
    auto reader = rows();
    auto own = reader.promises({owner}, true);
    reader.omit_reused_ids(own);
    for (const auto& [name, promise] : own) {
        found.result = store_.result_of(promise);
        found.result_truncated = truncate_value(found.result->value, value_bytes);
        if (reader.was_corrected(name)) found.result->ended_at.reset(); // nothing records that time
        if (!promise.job_group.empty())
            found.job_group =
                node(sql::owner::of(sql::owner::job_group, promise.job_group)).shown.job_group;
    }
    if (node(owner).job) found.waits = waits_of(job);
    add_steps(job, value_bytes, found);
    found.graph = GraphSearch(*this).around(owner);
    if (!found.result && found.waits.empty() && found.steps.empty() && found.graph.edges.empty())
        return std::nullopt;
    return found;
}

JobGroupPage WorkflowReader::job_groups(const std::string& after, std::size_t limit) {
    constexpr std::int64_t max_members = 100'000;
    if (limit < 1 || limit > 1'000)
        throw tables_.invalid("the limit of a page must be from 1 to 1000");
    if (!after.empty()) store_.check_name("a job group", after);
    workflow::Names owners;
    for (auto& group : sql::WorkflowSql::read_promises(
             store_.read(sql::select_groups(store_.statements(), after, false, limit + 1))))
        owners.push_back(std::move(group.owner));
    load(owners);
    JobGroupPage page{.more = owners.size() > limit};
    std::int64_t members = 0;
    for (const auto& owner : owners) {
        if (page.job_groups.size() == limit || members >= max_members)
            return {std::move(page.job_groups), true};
        if (const auto& group = node(owner).shown.job_group) {
            members += group->pending + group->done + group->failed;
            page.job_groups.push_back(*group);
        }
    }
    page.more &= !page.job_groups.empty(); // all may have expired meanwhile
    return page;
}

std::optional<JobGroupDetails> WorkflowReader::show_job_group(const std::string& name) {
    store_.check_name("a job group", name);
    const auto owner = sql::owner::of(sql::owner::job_group, name);
    const auto& group = node(owner).shown.job_group;
    if (!group) return std::nullopt;
    return JobGroupDetails{*group, GraphSearch(*this).around(owner)};
}

} // namespace rowq::detail::admin

namespace rowq {

std::string_view to_string(WorkflowNode::Type type) noexcept {
    return std::array{
        "job", "job group", "event", "sleep", "signal"}[static_cast<std::size_t>(type)];
}

std::string_view to_string(WorkflowGraph::Relation relation) noexcept {
    return std::array{"after", "await", "member"}[static_cast<std::size_t>(relation)];
}

std::string_view job_group_state(const JobGroupStatus& group) noexcept {
    if (group.cancelled) return "cancelled";
    if (group.complete()) return group.succeeded() ? "done" : "failed";
    return group.closed ? "closed" : "open";
}

} // namespace rowq
