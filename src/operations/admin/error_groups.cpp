#include "operations/admin/error_groups.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "operations/admin/scan_walker.hpp"
#include "operations/sql/job_queries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>

namespace rowq::detail::admin {

namespace {

// The columns of sql::select_failures().
enum FailureColumn : std::uint8_t {
    failure_id,
    failure_error,
    failure_kind,
    failure_queue,
    failure_time,
    failure_failed_at
};

std::string fingerprint_of_row(std::span<const Value> row) {
    return error_fingerprint(
        as_text(row[failure_kind]).value_or(""), as_text(row[failure_error]).value_or(""));
}

// A variant is a message without its ids. Ids and codes look alike, so there are two rules. The `fine` one leaves out
// only addresses, paths and long numbers. The `coarse` one is for groups that this divides into too many variants.
enum class Grain : std::uint8_t { fine, coarse };
constexpr std::array grains{Grain::fine, Grain::coarse};

bool is_part_of_variant(std::string_view word, Grain grain) {
    const auto digits = std::ranges::count_if(word, [](char c) { return c >= '0' && c <= '9'; });
    if (word.find_first_of("@\\") != word.npos || word.starts_with('/') || digits > 5) return false;
    if (grain == Grain::fine) return true;
    return digits == 0 ? word.find('/') == word.npos
                       : digits <= 3 && word.find_first_not_of("0123456789.") == word.npos;
}

std::string fingerprint_of_variant(std::string_view group, std::string_view summary, Grain grain) {
    constexpr std::string_view separators = " '\"`()[]{}<>,;:=";
    std::string words = grain == Grain::fine ? "fine " : "coarse ";
    for (std::size_t at = 0; at < summary.size();) {
        const auto end = std::min(summary.find_first_of(separators, at), summary.size());
        const auto word = summary.substr(at, end - at);
        if (is_part_of_variant(word, grain)) words.append(word) += ' ';
        at = end + 1;
    }
    return fmt::format("{}-{:.8}", group, error_fingerprint(words, ""));
}

// `wanted` is a JobFilter::fingerprint. A variant's starts with that of its group.
bool is_selected(std::span<const Value> row, std::string_view group, std::string_view wanted) {
    if (wanted.find(group) == std::string_view::npos) return false;
    if (fmt::format("{},", wanted).find(fmt::format("{},", group)) != std::string::npos)
        return true;
    const auto summary = error_summary(as_text(row[failure_error]).value_or(""));
    return std::ranges::any_of(grains, [&](Grain grain) {
        return wanted.find(fingerprint_of_variant(group, summary, grain)) != std::string_view::npos;
    });
}

class ErrorGrouping {
public:
    // With `since`, leaves out the jobs that are not known to have failed from then on.
    explicit ErrorGrouping(const JobTables& tables, std::optional<Timestamp> since = {})
        : tables_(tables), since_(since) {}

    // The filter's state is retrying, dead or expired. Expired jobs count as dead.
    void add(const sql::JobView& view, const JobFilter& filter) {
        for (const auto& scan : sql::choose_scans(view, filter.state, filter.queue)) {
            const auto coverage = cover_scan(tables_, view, scan);
            bool complete = !coverage.only_queues;
            for (const auto& range : coverage.ranges) {
                const std::int64_t limit = scan.index == nullptr ? small_table_rows + 1
                                           : coverage.small
                                               ? small_scan_rows + 1
                                               : small_scan_rows / std::ssize(coverage.ranges);
                const bool has_backlog =
                    filter.state == JobState::retrying && !coverage.small && scan.due_column;
                complete &= has_backlog ? walk(view, filter, scan, range, limit)
                                        : read_newest(view, filter, scan, range, limit);
            }
            if (!complete) sampled_.insert(filter.state);
        }
    }

    std::vector<ErrorGroup> newest_first() && {
        std::vector<ErrorGroup> groups;
        for (auto& [fingerprint, group] : groups_) {
            group.fingerprint = fingerprint;
            group.summary = error_summary(group.summary);
            group.variants = frequent_variants(fingerprint);
            if (sampled_.contains(JobState::dead)) group.dead.accuracy = Count::Accuracy::at_least;
            if (sampled_.contains(JobState::retrying))
                group.retrying.accuracy = Count::Accuracy::at_least;
            std::ranges::sort(group.queues);
            groups.push_back(std::move(group));
        }
        std::ranges::stable_sort(groups, std::greater(), [](const ErrorGroup& group) {
            return std::tuple(group.last_seen, group.dead.value + group.retrying.value);
        });
        return groups;
    }

private:
    static constexpr std::size_t max_group_queues = 10;

    // These read about `limit` rows of the range, and return whether that was all.
    bool read_newest(
        const sql::JobView& view, const JobFilter& filter, const sql::JobScan& scan,
        const sql::KeyRange& range, std::int64_t limit) {
        const auto condition = sql::conjunction({scan.member, sql::matches_filter(view, filter)});
        return add_rows(view, filter, sql::select_failures(view.t, scan, range, condition, limit)) <
               limit;
    }

    // Skips the due jobs. Of the others, it reads those that are due soonest, as retries tend to be.
    bool walk(
        const sql::JobView& view, const JobFilter& filter, sql::JobScan scan,
        const sql::KeyRange& range, std::int64_t limit) {
        if (!range.prefix.empty()) {
            scan.queue = as_text(range.prefix.front());
            if (!scan.queue) return read_newest(view, filter, scan, range, limit);
        }
        const auto condition = sql::matches_filter(view, filter);
        ScanWalker walker(tables_, view, scan, condition, filter.state, {});
        // A queue may have any number of priorities, each of which costs queries.
        for (auto queries = limit / 100 + 8; !walker.finished(); --queries) {
            if (queries == 0 || walker.rows_read() >= limit) return false;
            std::vector<Id> ids;
            for (auto& match : walker.next(100)) {
                if (match.id) ids.push_back(std::move(*match.id));
            }
            if (!ids.empty()) add_rows(view, filter, sql::select_failures(view.t, ids, condition));
        }
        return true;
    }

    // Returns the number of rows that were read.
    std::int64_t add_rows(
        const sql::JobView& view, const JobFilter& filter, const sql::Statement& statement) {
        const auto rows = tables_.read(statement);
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto row = rows.row(i);
            if (std::holds_alternative<Null>(row[failure_error])) continue;
            const auto fingerprint = fingerprint_of_row(row);
            if (filter.fingerprint && !is_selected(row, fingerprint, *filter.fingerprint)) continue;
            auto time = parse_timestamp(as_text(row[failure_time]).value_or(""));
            const Role ended = view.t.has(Role::failed_at) ? Role::failed_at : Role::processed_at;
            if (!time) time = view.t.table.time(ended).decode(row[failure_failed_at]);
            if (time < since_) continue;

            ErrorGroup& group = groups_[fingerprint];
            if (filter.fingerprint) count_variant(fingerprint, row);
            ++(filter.state == JobState::retrying ? group.retrying : group.dead).value;
            const auto queue = as_text(row[failure_queue]).value_or("");
            if (!queue.empty() && group.queues.size() < max_group_queues &&
                std::ranges::count(group.queues, queue) == 0)
                group.queues.push_back(queue);

            if (time && (!group.first_seen || time < group.first_seen)) group.first_seen = time;
            if (group.example && time <= group.last_seen) continue;
            group.last_seen = std::max(group.last_seen, time);
            group.example = query::decode_id(statement, row[failure_id]);
            group.kind = as_text(row[failure_kind]).value_or("");
            group.summary = as_text(row[failure_error]).value_or("");
        }
        return static_cast<std::int64_t>(rows.rows());
    }

    void count_variant(const std::string& group, std::span<const Value> row) {
        const auto summary = error_summary(as_text(row[failure_error]).value_or(""));
        for (const Grain grain : grains) {
            const auto key = fingerprint_of_variant(group, summary, grain);
            auto& known = variants_[{group, grain}];
            ++known.try_emplace(key, ErrorVariant{key, summary}).first->second.jobs;
        }
    }

    [[nodiscard]] std::vector<ErrorVariant> frequent_variants(const std::string& group) {
        constexpr std::size_t max_variants = 20;
        std::vector<ErrorVariant> all;
        const bool is_fine = variants_[{group, Grain::fine}].size() <= max_variants;
        for (auto& entry : variants_[{group, is_fine ? Grain::fine : Grain::coarse}])
            all.push_back(std::move(entry.second));
        std::ranges::stable_sort(all, std::greater(), &ErrorVariant::jobs);
        all.resize(std::min(all.size(), max_variants));
        return all;
    }

    const JobTables& tables_;
    const std::optional<Timestamp> since_;
    std::map<std::pair<std::string, Grain>, std::map<std::string, ErrorVariant>>
        variants_;                             // by both fingerprints
    std::map<std::string, ErrorGroup> groups_; // each `summary` is still the whole error
    std::set<std::optional<JobState>> sampled_;
};

} // namespace

bool is_list_of_fingerprints(std::string_view text) {
    constexpr std::size_t of_group = 16, of_variant = 25;
    for (;;) {
        const auto one = text.substr(0, text.find(','));
        std::string digits(one);
        if (one.size() == of_variant && one[of_group] == '-')
            digits.erase(of_group, 1);
        else if (one.size() != of_group)
            return false;
        if (digits.find_first_not_of("0123456789abcdef") != std::string::npos) return false;
        if (one.size() == text.size()) return true;
        text.remove_prefix(one.size() + 1);
    }
}

std::vector<ErrorGroup> error_groups(const JobTables& tables, const JobFilter& filter) {
    if (filter.state && filter.state != JobState::dead && filter.state != JobState::retrying)
        throw tables.invalid(
            "only dead and retrying jobs have error groups: name one of these states, or none");
    auto checked = tables.checked(filter);
    if (!checked) return {};
    ErrorGrouping grouping(tables);
    for (const JobState state : {JobState::dead, JobState::retrying}) {
        if (filter.state.value_or(state) != state) continue;
        checked->state = state;
        grouping.add(tables.view(), *checked);
    }
    return std::move(grouping).newest_first();
}

std::int64_t count_expired_jobs(
    const JobTables& tables, const std::string& queue, Timestamp since) {
    JobFilter filter{.state = JobState::expired};
    if (tables.target().table.has(Role::queue)) filter.queue = queue;
    ErrorGrouping grouping(tables, since);
    grouping.add(tables.view(), filter);
    std::int64_t count = 0;
    for (const auto& group : std::move(grouping).newest_first()) count += group.dead.value;
    return count;
}

std::set<Id> ids_with_fingerprint(
    const JobTables& tables, const sql::JobView& view, std::span<const Id> ids,
    std::string_view fingerprint, db::Transaction* transaction) {
    constexpr std::size_t ids_per_query = 500;
    std::set<Id> found, others;
    for (std::size_t at = 0; at < ids.size(); at += ids_per_query) {
        const auto statement = sql::select_failures(
            view.t, ids.subspan(at, std::min(ids_per_query, ids.size() - at)), {});
        const auto rows = transaction == nullptr
                              ? tables.read(statement)
                              : transaction->run(std::array{query::bind(statement, {})}).front();
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto row = rows.row(i);
            if (auto id = query::decode_id(statement, row[failure_id]))
                (is_selected(row, fingerprint_of_row(row), fingerprint) ? found : others)
                    .insert(std::move(*id));
        }
    }
    // Without a unique constraint, an action on an id could also change a job of another group.
    for (const auto& id : others) found.erase(id);
    return found;
}

} // namespace rowq::detail::admin
