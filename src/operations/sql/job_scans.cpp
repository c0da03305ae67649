#include "operations/sql/job_scans.hpp"

#include "core/storage/sql/claims/predicates.hpp"

#include <tuple>

namespace rowq::detail::sql {

namespace {

// A condition on one of the columns that tell how a job ended.
struct MarkerTest {
    enum Kind : std::uint8_t { equals, null, not_null };

    Role role;
    Kind kind;
    std::string value = {};

    [[nodiscard]] std::string text(const TableSql& t) const {
        if (kind == equals) return t.column(role) + " = " + value;
        return t.column(role) + (kind == null ? " IS NULL" : " IS NOT NULL");
    }
};

// The rows that pass some tests. The first test is the most selective.
struct TableSection {
    std::vector<MarkerTest> tests;
    std::vector<JobState> states;
    bool is_claimed = false; // workers claim its jobs, so the claim index is the best

    [[nodiscard]] std::string condition(const TableSql& t) const {
        std::vector<std::string> terms;
        for (const auto& test : tests) terms.push_back(test.text(t));
        return joined(terms, " AND ");
    }
};

// The sections are disjoint. They leave out only the rows with an unknown status.
std::vector<TableSection> table_sections(const JobView& view) {
    const TableSpec& table = view.t.table;
    std::vector<TableSection> sections;
    const auto add = [&](std::vector<MarkerTest> tests, std::vector<JobState> states) {
        std::erase_if(tests, [&](const MarkerTest& test) { return !table.has(test.role); });
        sections.push_back({std::move(tests), std::move(states), sections.empty()});
    };
    const auto status = [&](Status which) {
        return MarkerTest{
            Role::status, MarkerTest::equals, table.has(which) ? constant(table.value(which)) : ""};
    };
    const MarkerTest unprocessed{Role::processed_at, MarkerTest::null};

    std::vector<JobState> unfinished{JobState::running};
    if (view.is_redrive_source) unfinished.push_back(JobState::dead);
    unfinished.push_back(JobState::due);
    if (table.has(Role::due_at)) unfinished.push_back(JobState::scheduled);
    if (can_wait(view.t)) unfinished.push_back(JobState::waiting);
    std::vector<MarkerTest> open;
    for (const Status each : {Status::pending, Status::running}) {
        for (const auto& value : table.values(each))
            open.push_back({Role::status, MarkerTest::equals, constant(value)});
    }
    if (open.empty()) open.push_back(status(Status::pending));

    for (const auto& each : open)
        add({each, unprocessed, {Role::failed_at, MarkerTest::null}}, unfinished);
    if (table.has(Status::dead)) add({status(Status::dead)}, {JobState::dead});
    for (const auto& each : open) {
        if (table.has(Role::failed_at))
            add({{Role::failed_at, MarkerTest::not_null}, each, unprocessed}, {JobState::dead});
    }
    if (table.has(Status::done))
        add({status(Status::done)}, {JobState::done});
    else if (table.has(Role::processed_at) && !table.has(Role::status))
        add({{Role::processed_at, MarkerTest::not_null}}, {JobState::done});
    return sections;
}

// Builds the scan of one section through one index, and rates it.
class ScanCandidate {
public:
    ScanCandidate(const TableSql& t, const TableSection& section, const CatalogIndex& index)
        : t_(t), section_(section), index_(index), served_(section.tests.size()) {
        scan_.index = &index;
        scan_.states = section.states;
        // NOLINTNEXTLINE(cppcoreguidelines-prefer-member-initializer): needs the assignments above
        usable_ = use_predicate() && use_columns();
        if (std::ranges::count(served_, false) > 0) scan_.member = section.condition(t);
    }

    // Higher is better. Empty if the index is no better than reading the table in id order.
    [[nodiscard]] std::optional<std::tuple<bool, bool, std::ptrdiff_t, bool>> rating() const {
        const auto served = std::ranges::count(served_, true);
        const bool claims = section_.is_claimed && t_.claim_index().index == &index_;
        const bool orders =
            (claims || (section_.is_claimed && scan_.by_queue)) && scan_.key.size() > 1;
        if (!usable_ || (served == 0 && !orders)) return std::nullopt;
        return std::tuple(claims, served > 0 && served_.front(), served, scan_.by_queue);
    }
    [[nodiscard]] const JobScan& scan() const noexcept { return scan_; }

private:
    bool use_predicate() {
        if (index_.predicate.empty()) return true;
        const auto holds_without = [&](const MarkerTest* omitted, bool with_filter) {
            std::vector<std::string> terms{with_filter ? t_.table.condition() : ""};
            for (const auto& test : section_.tests) {
                if (&test != omitted) terms.push_back(test.text(t_));
            }
            std::erase(terms, "");
            return holds_rows(index_, joined(terms, " AND "));
        };
        if (!holds_without(nullptr, true)) return false;
        if (!holds_without(nullptr, false)) require(passes_filter(t_));
        for (std::size_t i = 0; i < served_.size(); ++i) {
            served_[i] = !holds_without(&section_.tests[i], true);
            if (served_[i]) require(section_.tests[i].text(t_));
        }
        return true;
    }

    bool use_columns() {
        const auto& id = t_.table.column(Role::id);
        bool in_key = false;
        for (const auto& name : index_.columns) {
            scan_.order.push_back(t_.dialect.quote(name));
            const auto* test = in_key ? nullptr : serve_test(name);
            if (!in_key &&
                (test != nullptr ? test->kind != MarkerTest::not_null : serve_filter(name)))
                continue;
            const auto* column = t_.catalog.find(name);
            if (column == nullptr) return false;
            // MySQL sorts the values of an enum by their position, but compares them as text.
            if (t_.dialect.capabilities().compares_enums_as_text &&
                column->type.starts_with("enum"))
                return false;
            if (!in_key && is(Role::queue, name))
                scan_.by_queue = true;
            else
                in_key = true;
            scan_.key.push_back(
                {scan_.order.back(), column->nullable && test == nullptr,
                 std::ranges::count(index_.descending, name) > 0});
            scan_.order.back() = scan_.key.back().order();
            if (name == id) break;
        }
        if (std::ranges::count(index_.columns, id) == 0) {
            // Rows with equal keys have to be sorted by id, unless the index ends with the table's
            // primary key anyway.
            if (!index_.complete || (!in_key && !indexes_end_with_id())) return false;
            scan_.order.push_back(t_.id);
            scan_.key.push_back({t_.id, t_.nullable(Role::id)});
        }
        find_due_column();
        return true;
    }

    const MarkerTest* serve_test(const std::string& name) {
        for (std::size_t i = 0; i < served_.size(); ++i) {
            const auto& test = section_.tests[i];
            if (!is(test.role, name)) continue;
            served_[i] = true;
            // See OrderedScan for why a range is better than an equality here.
            const bool as_range = test.kind == MarkerTest::equals && !scan_.by_queue &&
                                  t_.dialect.index_features().prefers_primary_key &&
                                  index_.columns.size() == scan_.order.size() + 1 &&
                                  is(Role::id, index_.columns.back());
            require(
                as_range ? t_.column(test.role) + " BETWEEN " + test.value + " AND " + test.value
                         : test.text(t_));
            return &test;
        }
        return nullptr;
    }

    bool serve_filter(const std::string& name) {
        if (std::ranges::count(columns_fixed_by_filter(t_.dialect, t_.table), lower(name)) == 0)
            return false;
        require(passes_filter(t_));
        return true;
    }

    void require(const Sql& term) {
        Sql& condition = scan_.by_queue ? scan_.condition_in_queue : scan_.condition;
        condition = conjunction({condition, term});
    }

    void find_due_column() {
        std::size_t position = scan_.by_queue ? 1 : 0;
        const auto key_is = [&](Role role) {
            return t_.has(role) && position < scan_.key.size() &&
                   scan_.key[position].name == t_.column(role);
        };
        if (key_is(Role::priority)) ++position;
        if (key_is(Role::due_at) && scan_.may_hold(JobState::running)) scan_.due_column = position;
    }

    [[nodiscard]] bool indexes_end_with_id() const {
        return std::ranges::any_of(t_.catalog.indexes, [&](const CatalogIndex& index) {
            return (index.name == "PRIMARY" || index.name == "(rowid)") &&
                   index.columns == std::vector{t_.table.column(Role::id)};
        });
    }

    [[nodiscard]] bool is(Role role, const std::string& name) const {
        return t_.has(role) && t_.table.column(role) == name;
    }

    const TableSql& t_;
    const TableSection& section_;
    const CatalogIndex& index_;
    std::vector<bool> served_; // for each test of the section: whether the index serves it
    JobScan scan_;
    bool usable_ = false;
};

std::optional<JobScan> best_scan(const TableSql& t, const TableSection& section) {
    std::optional<JobScan> best;
    decltype(std::declval<ScanCandidate>().rating()) best_rating;
    for (const auto& index : t.catalog.indexes) {
        const ScanCandidate candidate(t, section, index);
        if (const auto rating = candidate.rating(); rating > best_rating) {
            best = candidate.scan();
            best_rating = rating;
        }
    }
    return best;
}

std::vector<JobScan> all_job_scans(const JobView& view) {
    const TableSql& t = view.t;
    std::vector<JobScan> scans;
    JobScan rest{.key = {{t.id, t.nullable(Role::id)}}, .order = {t.id}};
    if (t.has(Role::status)) rest.states.push_back(JobState::other);
    std::vector<Sql> indexed;
    for (const auto& section : table_sections(view)) {
        if (auto scan = best_scan(t, section)) {
            indexed.emplace_back(section.tests.empty() ? "true" : section.condition(t));
            scans.push_back(std::move(*scan));
        } else {
            rest.states.insert(rest.states.end(), section.states.begin(), section.states.end());
        }
    }
    if (!indexed.empty()) rest.member = "(" + separated(indexed, " OR ") + ") IS NOT TRUE";
    if (!rest.states.empty()) scans.push_back(std::move(rest));
    return scans;
}

Sql key_test(const JobScan::KeyColumn& key, const KeyRange& range) {
    const std::string& column = key.name;
    std::vector<Sql> operands;
    for (const auto& operand : range.operands) operands.push_back(Sql::value(operand));
    switch (range.test) {
    case KeyRange::Test::null: return column + " IS NULL";
    case KeyRange::Test::not_null: return column + " IS NOT NULL";
    case KeyRange::Test::above: return column + (key.descending ? " < " : " > ") + operands.at(0);
    case KeyRange::Test::below: return column + " < " + operands.at(0);
    case KeyRange::Test::at_most: return column + " <= " + operands.at(0);
    case KeyRange::Test::within:
        return column + " > " + operands.at(0) + " AND " + column + " <= " + operands.at(1);
    case KeyRange::Test::among: return column + " IN (" + separated(operands, ", ") + ")";
    case KeyRange::Test::none: break;
    }
    return {};
}

// PostgreSQL needs the columns that are NULL in the ORDER BY, whereas they would make MySQL sort.
std::vector<std::string> key_range_order(
    const TableSql& t, const JobScan& scan, std::size_t fixed_columns) {
    if (!t.dialect.index_features().ordered_after_null) return scan.order;
    std::vector<std::string> names;
    for (std::size_t i = fixed_columns; i < scan.key.size(); ++i)
        names.push_back(scan.key[i].order());
    return names.empty() ? std::vector{t.id} : names;
}

std::string reversed_term(const std::string& term) {
    return term.ends_with(" DESC") ? term.substr(0, term.rfind(' ')) : term + " DESC";
}

} // namespace

std::vector<JobScan> choose_scans(
    const JobView& view, std::optional<JobState> state, const std::optional<std::string>& queue) {
    if (state) state = base_state(*state);
    std::vector<JobScan> scans;
    for (auto& scan : all_job_scans(view)) {
        if (state && !scan.may_hold(*state)) continue;
        // The rows of the queue that NULL stands for are in two places.
        if (scan.by_queue && !(scan.key.front().nullable && queue == view.t.table.null_queue()))
            scan.queue = queue;
        scans.push_back(std::move(scan));
    }
    return scans;
}

Sql in_key_range(const TableSql& t, const JobScan& scan, const KeyRange& range) {
    std::vector<Sql> conditions{scan.condition, scan.condition_in_queue};
    const std::size_t fixed = range.prefix.size();
    for (std::size_t i = 0; i < fixed; ++i) {
        const std::string& column = scan.key.at(i).name;
        const Sql value = Sql::value(range.prefix[i]);
        if (std::holds_alternative<Null>(range.prefix[i]))
            conditions.emplace_back(column + " IS NULL");
        else if (i + 2 == scan.key.size() && t.dialect.index_features().prefers_primary_key)
            conditions.push_back(column + " BETWEEN " + value + " AND " + value); // see OrderedScan
        else
            conditions.push_back(column + " = " + value);
    }
    if (fixed < scan.key.size()) conditions.push_back(key_test(scan.key[fixed], range));
    return conjunction(conditions);
}

Sql from_key_range(const TableSql& t, const JobScan& scan, const KeyRange& range, bool backwards) {
    // MariaDB would sort all rows by a column that has one value.
    const bool has_one_value = range.test == KeyRange::Test::null ||
                               (range.test == KeyRange::Test::among && range.operands.size() == 1);
    auto order = key_range_order(t, scan, range.prefix.size() + (has_one_value ? 1 : 0));
    if (backwards) std::ranges::transform(order, order.begin(), reversed_term);
    return " FROM " + t.hinted(scan.index) + where({in_key_range(t, scan, range)}) + " ORDER BY " +
           joined(order, ", ");
}

Statement select_scan_queues(
    const TableSql& t, const JobScan& scan, const Value& after, std::int64_t limit) {
    const std::string queue = t.column(Role::queue);
    const std::string columns =
        joined({scan.order.begin(), std::next(std::ranges::find(scan.order, queue))}, ", ");
    const auto select = [&](const Sql& test) {
        return "SELECT " + queue + " FROM " + t.hinted(scan.index) + where({scan.condition, test});
    };
    const Sql first = select(
        std::holds_alternative<Null>(after) ? Sql(queue + " IS NOT NULL")
                                            : queue + " > " + Sql::value(after));
    if (t.dialect.index_features().loose_scan)
        return t.statement(
            first + " GROUP BY " + columns + " ORDER BY " + columns + " LIMIT " +
            Sql::value(limit));
    const std::string lowest = " ORDER BY " + columns + " LIMIT 1)";
    return t.statement(
        "WITH RECURSIVE rowq_queues(rowq_queue, rowq_number) AS (SELECT (" + first + lowest +
        ", 1 UNION ALL SELECT (" + select(queue + " > rowq_queue") + lowest +
        ", rowq_number + 1 FROM rowq_queues WHERE rowq_queue IS NOT NULL AND rowq_number < " +
        Sql::value(limit) + ") SELECT rowq_queue FROM rowq_queues WHERE rowq_queue IS NOT NULL");
}

} // namespace rowq::detail::sql
