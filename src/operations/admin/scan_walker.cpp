// "After the key (a, b, c)" is not one index range on every database, so the walker reads it as
// three: a = .. AND b = .. AND c > .., then a = .. AND b > .., then a > ...
#include "operations/admin/scan_walker.hpp"

#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "operations/sql/job_queries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace rowq::detail::admin {

namespace {

constexpr std::size_t max_counted_queues = 25; // each costs several queries
// From 1,000 elements on, MariaDB would turn an IN list into a join and sort all its rows.
constexpr std::int64_t max_named_queues = 300;

bool are_small_ranges(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan,
    const std::vector<sql::KeyRange>& ranges) {
    return std::ranges::all_of(ranges, [&](const auto& range) {
        const auto rows = sql::from_key_range(view.t, scan, range);
        // Testing each row against a long list of queues is several times slower.
        const auto limit = small_scan_rows / (range.operands.size() > max_counted_queues ? 4 : 1);
        return tables.read(sql::select_excess_row(view.t, rows, limit)).rows() == 0;
    });
}

// FNV-1a, which unlike std::hash is the same in every build.
std::string cursor_checksum(std::string_view fields, std::string_view listing) {
    std::uint32_t hash = 2'166'136'261U;
    for (const auto text : {listing, fields}) {
        for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 16'777'619U;
    }
    return fmt::format("{:08x}", hash);
}

std::string encode_key_value(const Value& value) {
    if (std::holds_alternative<Null>(value)) return "n";
    if (const auto* truth = std::get_if<bool>(&value)) return *truth ? "b1" : "b0";
    if (const auto* number = std::get_if<std::int64_t>(&value)) return fmt::format("i{}", *number);
    if (const auto* real = std::get_if<double>(&value))
        return fmt::format("r{}", std::bit_cast<std::int64_t>(*real));
    if (const auto* time = std::get_if<Timestamp>(&value))
        return fmt::format("t{}", time->time_since_epoch().count());
    std::string field = std::holds_alternative<Bytes>(value) ? "x" : "s";
    for (const char c : as_text(value).value_or(""))
        field += fmt::format("{:02x}", static_cast<unsigned char>(c));
    return field;
}

std::optional<Value> decode_key_value(std::string_view field) {
    if (field.empty()) return std::nullopt;
    const char type = field.front();
    field.remove_prefix(1);
    if (type == 'n') return Value();
    if (type == 's' || type == 'x') {
        auto bytes = field.empty() ? Bytes() : parse_uuid(field); // parses any hexadecimal text
        if (!bytes) return std::nullopt;
        return type == 'x' ? Value(std::move(*bytes)) : Value(std::string(as_chars(*bytes)));
    }
    const auto number = parse_number<std::int64_t>(field);
    if (!number) return std::nullopt;
    switch (type) {
    case 'b': return Value(*number != 0);
    case 'i': return Value(*number);
    case 'r': return Value(std::bit_cast<double>(*number));
    case 't': return Value(Timestamp(Timestamp::duration(*number)));
    default: return std::nullopt;
    }
}

using KeyTest = sql::KeyRange::Test;

constexpr std::int64_t min_window = 16;
constexpr std::int64_t max_window = 4'000;
constexpr std::int64_t queues_per_window = 500;
// Claims take jobs in order, so leases are not expected behind this many queued jobs.
constexpr std::size_t max_lease_depth = 1'000;

// The columns of sql::select_job_keys().
enum WalkedColumn : std::uint8_t { walked_match, walked_state, walked_future, walked_key };

bool is_null_value(const Value& value) { return std::holds_alternative<Null>(value); }

std::vector<Value> walked_key_of(const db::Result& rows, std::size_t row, std::size_t columns) {
    const auto key = rows.row(row).subspan(walked_key, columns);
    return {key.begin(), key.end()};
}

} // namespace

std::vector<Value> read_scan_queues(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan, const Value& after,
    std::int64_t limit) {
    return tables.read(sql::select_scan_queues(view.t, scan, after, limit)).values;
}

ScanCoverage cover_scan(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan,
    const std::vector<std::string>& preferred) {
    using Test = sql::KeyRange::Test;
    const auto first_queues = [&](std::int64_t count) {
        return read_scan_queues(tables, view, scan, {}, count);
    };
    ScanCoverage coverage;
    std::vector<Value> queues;
    const bool needs_names = !scan.queue && !scan.condition_in_queue.empty();
    const bool has_null = scan.by_queue && scan.key.front().nullable;
    if (needs_names) {
        queues = first_queues(max_named_queues + 1);
        if (std::ssize(queues) > max_named_queues) {
            queues.pop_back();
            coverage.only_queues = queues;
        }
        if (!queues.empty()) coverage.ranges.push_back({{}, Test::among, queues});
        if (has_null) coverage.ranges.push_back({{}, Test::null});
    } else {
        coverage.ranges.emplace_back();
        if (scan.queue) coverage.ranges.back().prefix = {*scan.queue};
    }
    coverage.small = scan.index != nullptr && are_small_ranges(tables, view, scan, coverage.ranges);
    if (coverage.small || scan.queue || !scan.by_queue) return coverage;

    if (!needs_names) queues = first_queues(max_counted_queues + 1);
    if (queues.size() > max_counted_queues) {
        queues.resize(max_counted_queues);
        for (const auto& name : preferred) {
            const auto same = [&](const Value& queue) { return as_text(queue) == name; };
            if (queues.size() < 2 * max_counted_queues && std::ranges::none_of(queues, same))
                queues.emplace_back(name);
        }
        coverage.only_queues = queues;
    }
    if (has_null) queues.emplace_back();
    coverage.ranges.clear();
    for (auto& queue : queues) coverage.ranges.push_back({{std::move(queue)}});
    return coverage;
}

// A cursor's text is a list of fields with dots between them: a checksum, the step, the inclusive
// flag, and the key's values. Each value starts with a letter for its type.

std::string encode_cursor(const PageCursor& cursor, std::string_view listing) {
    auto fields = fmt::format("{}.{:d}", cursor.step, cursor.inclusive);
    for (const auto& value : cursor.key) fields += "." + encode_key_value(value);
    return cursor_checksum(fields, listing) + "." + fields;
}

std::optional<PageCursor> decode_cursor(std::string_view text, std::string_view listing) {
    const auto next_field = [&] {
        const auto field = text.substr(0, text.find('.'));
        text.remove_prefix(std::min(field.size() + 1, text.size()));
        return field;
    };
    if (const auto checksum = next_field(); checksum != cursor_checksum(text, listing))
        return std::nullopt;
    const auto step = parse_number<std::size_t>(next_field());
    if (!step) return std::nullopt;
    PageCursor cursor{.step = *step, .inclusive = next_field() == "1"};
    while (!text.empty()) {
        auto value = decode_key_value(next_field());
        if (!value) return std::nullopt;
        cursor.key.push_back(std::move(*value));
    }
    return cursor;
}

ScanWalker::ScanWalker(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan, sql::Sql condition,
    std::optional<JobState> state, PageCursor start)
    : tables_(tables),
      view_(view),
      scan_(scan),
      condition_(std::move(condition)),
      state_(state ? std::optional(sql::base_state(*state)) : std::nullopt),
      position_{start.step} {
    seek(std::move(start.key), start.inclusive);
}

std::vector<ScanWalker::Match> ScanWalker::next(std::int64_t wanted) {
    name_queues();
    if (finished()) return {};
    window_ = std::clamp(std::max(window_, wanted), min_window, max_window);
    const sql::KeyRange range = std::move(ranges_.front());
    ranges_.pop_front();
    if (is_barren_ && pass_window(range)) return {};
    const auto statement = sql::select_job_keys(view_, scan_, range, condition_, window_);
    const auto rows = tables_.read(statement);
    const auto count = static_cast<std::int64_t>(rows.rows());
    rows_read_ += count;

    std::vector<Match> matches;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        if (is_null_value(rows.at(i, walked_match))) continue;
        matches.push_back(
            {walked_key_of(rows, i, scan_.key.size()),
             query::decode_id(statement, rows.row(i).back()),
             read_job_state(rows.at(i, walked_state)).value_or(JobState::other)});
    }
    // Where skip_ahead() looks for a deep backlog, it needs all rows.
    is_barren_ = count == max_window && matches.empty() &&
                 (state_ != JobState::running || !scan_.due_column);
    if (count == window_) {
        if (skip_ahead(rows)) return matches;
        seek(walked_key_of(rows, rows.rows() - 1, scan_.key.size()));
        window_ *= 4;
    } else if (range.test == KeyTest::among) {
        position_ = {position_.step, {range.operands.back()}};
    } else if (count > 0) {
        position_ = {position_.step, walked_key_of(rows, rows.rows() - 1, scan_.key.size())};
    }
    return matches;
}

// Moves past a full window without a match, whose rows then need not be sent. Returns false if the next is not such.
bool ScanWalker::pass_window(const sql::KeyRange& range) {
    const auto last = tables_.read(
        sql::select_last_key_unless_any_matches(view_, scan_, range, condition_, window_));
    if (last.rows() == 0) return false;
    rows_read_ += window_;
    if (!skip_ahead(last)) seek(walked_key_of(last, 0, scan_.key.size()));
    return true;
}

void ScanWalker::seek(std::vector<Value> key, bool inclusive) {
    ranges_.clear();
    position_ = {position_.step, key, inclusive};
    const std::size_t fixed = scan_.queue ? 1 : 0;
    if (key.empty()) {
        if (scan_.queue)
            ranges_.push_back({{*scan_.queue}});
        else if (scan_.condition_in_queue.empty())
            ranges_.emplace_back();
        else
            add_ranges_after({}, nullptr);
        return;
    }
    if (inclusive) ranges_.push_back({key});
    while (key.size() > fixed) {
        const Value value = std::move(key.back());
        key.pop_back();
        add_ranges_after(key, &value);
    }
}

// Adds the rows with this prefix whose next column sorts after `value`, or all if that is null.
void ScanWalker::add_ranges_after(const std::vector<Value>& prefix, const Value* value) {
    const bool nullable = scan_.key.at(prefix.size()).nullable;
    const bool nulls_last =
        view_.t.dialect.index_features().nulls_last != scan_.key.at(prefix.size()).descending;
    if (value != nullptr && is_null_value(*value)) {
        if (!nulls_last) ranges_.push_back({prefix, KeyTest::not_null});
        return;
    }
    if (nullable && !nulls_last && value == nullptr) ranges_.push_back({prefix, KeyTest::null});
    if (value == nullptr)
        ranges_.push_back({prefix, KeyTest::not_null});
    else
        ranges_.push_back({prefix, KeyTest::above, {*value}});
    if (nullable && nulls_last) ranges_.push_back({prefix, KeyTest::null});
}

// If the index serves the scan only within a queue, replaces a range of queues by their names.
void ScanWalker::name_queues() {
    while (!scan_.condition_in_queue.empty() && !finished() && ranges_.front().prefix.empty()) {
        const sql::KeyRange range = ranges_.front();
        if (range.test == KeyTest::null || range.test == KeyTest::among) return;
        ranges_.pop_front();
        const Value after = range.operands.empty() ? Value() : range.operands.front();
        auto names = read_scan_queues(tables_, view_, scan_, after, queues_per_window);
        rows_read_ += std::ssize(names);
        if (std::ssize(names) == queues_per_window)
            ranges_.push_front({{}, KeyTest::above, {names.back()}});
        if (!names.empty()) ranges_.push_front({{}, KeyTest::among, std::move(names)});
    }
}

// Moves past the rows after the last of `rows` that cannot be in the wanted state, if there are any.
bool ScanWalker::skip_ahead(const db::Result& rows) {
    if (state_ != JobState::due && state_ != JobState::scheduled && state_ != JobState::waiting &&
        state_ != JobState::running)
        return false;
    const std::size_t last = rows.rows() - 1;
    if (!scan_.due_column) return false;
    auto group = walked_key_of(rows, last, *scan_.due_column); // the queue and the priority
    const bool nulls_follow =
        scan_.key.at(group.size()).nullable && view_.t.dialect.index_features().nulls_last;
    const bool future = !is_null_value(rows.at(last, walked_future));
    const bool undated = is_null_value(rows.at(last, walked_key + group.size()));
    const auto is_deep_backlog = [&] {
        if (rows.rows() < max_lease_depth) return false;
        for (std::size_t i = rows.rows() - max_lease_depth; i <= last; ++i) {
            if (read_job_state(rows.at(i, walked_state)) == JobState::running) return false;
        }
        return walked_key_of(rows, rows.rows() - max_lease_depth, group.size()) == group;
    };

    if (state_ == JobState::scheduled || state_ == JobState::waiting) {
        const auto encoding = view_.t.table.time(Role::due_at);
        const auto due = encoding.decode(rows.at(last, walked_key + group.size()));
        Timestamp after = tables_.target().now;
        if (state_ == JobState::waiting)
            after = lifecycle::before_wait_marks;
        else if (lifecycle::is_wait_mark(due))
            after = lifecycle::last_wait_mark;
        else if (future)
            return false;
        if (future && (!due || due > after || scan_.key.at(group.size()).descending)) return false;
        if (!(undated && nulls_follow)) group.push_back(encoding.encode(after));
    } else if (state_ == JobState::running ? !is_deep_backlog() : !future) {
        return false;
    } else if (nulls_follow && !undated) {
        group.emplace_back();
        seek(std::move(group), true);
        return true;
    }
    if (group.empty())
        ranges_.clear();
    else
        seek(std::move(group));
    return true;
}

} // namespace rowq::detail::admin
