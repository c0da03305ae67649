// Generates docs/reference/statements.md. The statements depend on the catalog, so this needs a server.
#include "support/claiming.hpp"
#include "support/described_tables.hpp"
#include "support/golden_file.hpp"
#include "support/matrix.hpp"

#include <rowq/standard_table.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace rowq::test { namespace {

// Lays out SQL by adding line breaks and indentation. A parenthesis that is too long for its line gets lines of
// its own, and so does each clause and each condition in it.
class SqlLayout {
public:
    explicit SqlLayout(std::string_view sql) { add_block(sql, 0); }
    [[nodiscard]] const std::string& text() const { return text_; }

private:
    static constexpr std::size_t width = 100;

    // The length of the first word, which includes any parentheses and string literals that it opens.
    static std::size_t word_length(std::string_view sql, char end = ' ') {
        int depth = 0;
        bool is_quoted = false;
        for (std::size_t i = 0; i < sql.size(); ++i) {
            if (sql[i] == '\'') is_quoted = !is_quoted;
            if (is_quoted) continue;
            if (sql[i] == end && depth == 0) return i;
            depth += int(sql[i] == '(') - int(sql[i] == ')');
        }
        return sql.size();
    }
    static bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
        return std::ranges::count(words, word) > 0;
    }

    [[nodiscard]] std::size_t column() const { return text_.size() - (text_.rfind('\n') + 1); }
    void start_line(std::size_t indent) { text_ += "\n" + std::string(indent, ' '); }

    void add_block(std::string_view sql, std::size_t indent) {
        std::size_t line_indent = indent;
        for (std::string_view before, previous; !sql.empty();) {
            const auto word = sql.substr(0, word_length(sql));
            sql.remove_prefix(std::min(word.size() + 1, sql.size()));
            const bool is_keyword = is_one_of(
                word, {"SELECT", "FROM", "WHERE", "ORDER", "LIMIT", "UNION", "SET", "CROSS",
                       "RETURNING", "USING", "FOR", "TABLE"});
            const bool names_query =
                word.starts_with("rowq_") && previous.ends_with("),") && sql.starts_with("AS ");
            const bool starts_clause =
                names_query || (is_keyword && !is_one_of(previous, {"DELETE", "DISTINCT"}));
            const bool starts_condition = is_one_of(word, {"AND", "OR"}) && before != "BETWEEN";
            const bool needs_new_line =
                column() + word.size() >= width && indent + 4 + word.size() <= width;
            if (!previous.empty() && (starts_clause || starts_condition || needs_new_line))
                start_line(line_indent = starts_clause ? indent : indent + 2);
            else if (!previous.empty())
                text_ += ' ';
            add_word(word, line_indent);
            before = std::exchange(previous, word);
        }
    }
    void add_word(std::string_view word, std::size_t indent) {
        const auto open = word.find('(');
        if (column() + word.size() <= width || open == word.npos || word.find('\'') < open) {
            text_ += word;
            return;
        }
        const auto inside = word.substr(open + 1, word_length(word.substr(open + 1), ')'));
        text_ += word.substr(0, open + 1);
        start_line(indent + 2);
        add_block(inside, indent + 2);
        start_line(indent);
        text_ += word.substr(open + 1 + inside.size());
    }

    std::string text_;
};

struct PageSection {
    const char* title;
    const char* explanation;
    const detail::sql::Statement& statement;
};

// A part that a reader would not expect, by a text that identifies it.
struct OddPart {
    const char* text;
    const char* reason;
};

constexpr OddPart odd_parts[] = {
    {"rowq_priorities",
     "Lists the queue's priorities, with one index lookup each. Each priority is then read by itself, up to the first job that is not due. A single scan would read all delayed jobs of the more urgent priorities."},
    {"rowq_rest",
     "Reads any priorities beyond the first 100 as one range. It normally has no rows."},
    {"AS MATERIALIZED",
     "Makes the server choose and lock the rows once. A plan that ran the subquery for each row would claim more jobs than the limit."},
    {"pg_try_advisory_lock_shared",
     "Runs only for an expired lease. A worker whose renewal is blocked by another session's row lock holds this lock, and keeps its job."},
    {"<> ALL",
     "Leaves out the jobs that this worker must not take for now. The list is normally empty."},
    {R"(("unique_slot" > 0))",
     "Leaves out a job that waits for another one with the same unique key."},
    {"BETWEEN 3 AND",
     "Leaves out the jobs that have crashed, while the process gives another one a head start."},
    {"rowq_total",
     "Adds up the sizes of the jobs, so that the claim ends with the one that reaches its bound on bytes."},
    {"THEN 2147483647",
     "Counts the attempt, without failing on a value that another program has written."},
    {"AS o0", "Returns the sort key, because `UPDATE` returns its rows in no particular order."},
    {"rowq_once",
     "Has one row, but the planner assumes 1,000. It therefore expects many lookups, and chooses the primary key over larger indexes that contain the id."},
    {"BETWEEN rowq_id AND rowq_id",
     "Means `=`. With `=`, the planner would read the whole table while its statistics describe it as empty."},
    {"record_send",
     "Turns the job's creation time into a text that tells it from a later job with the same id, whatever the session's time zone is."},
    {"rowq_held",
     "Counts the jobs that still had their lease. If one is missing, the cast to an integer fails, because plain SQL cannot raise an error. rowq then repeats the settlement without this check."},
    {"SKIP LOCKED",
     "Passes over rows that another session has locked, so that no worker waits for another."},
};

using StatementsPage = QueueTest;
ROWQ_CASES(StatementsPage, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(StatementsPage, shows_the_statements_of_the_standard_table) {
    using namespace detail::sql;
    auto console = broker();
    const Claiming claims(database(), create_standard_table(console));
    const auto& plan = claims.queue().plan;
    const auto& lease = std::get<LeasePlan>(plan.claim);
    const auto& claim = std::get<LeasePlan::UpdateReturning>(lease.method).claim;
    const PageSection sections[] = {
        {"Claim", "Leases the first due jobs of a queue, and returns them in claim order.",
         claim.from_head},
        {"Claim behind a cursor",
         "Does the same under a backlog, but starts after the last job of the previous claim.",
         claim.after_cursor.value()},
        {"Ack",
         "Deletes jobs that have succeeded. The lease's expiry is its token, so a worker that has lost a lease deletes nothing.",
         std::get<SettlementPlan::ByList>(plan.settlement.batching).ack_or_fail},
        {"Renew", "Extends the leases of long jobs.",
         std::get<LeasePlan::RenewReturning>(lease.renewal).update},
        {"Poll", "Asks once a second which of a process's queues have a due job.",
         plan.inspection.due_queues}};

    std::string page = R"(# The statements of a worker
<!-- Generated by tests/combined/contract/statements_page_test.cpp: run it with ROWQ_UPDATE_GOLDEN=1. -->

These are the statements that you will see most often in `pg_stat_statements`. They are for the
[standard table](tables.md) on PostgreSQL, with leases. A subscription with kinds or a limit on attempts adds conditions
for those. rowq sends each statement on one line, and starts its own aliases with `rowq_`.
)";
    std::set<std::string_view> explained;
    for (const auto& [title, explanation, statement] : sections) {
        page += fmt::format("\n## {}\n{}\n\n```sql\n", title, explanation);
        for (std::size_t i = 0; i < statement.parameters.size(); ++i)
            page += fmt::format("-- ${}: {}\n", i + 1, to_string(statement.parameters[i]));
        page += SqlLayout(statement.text()).text() + "\n```\n";
        std::string reasons;
        for (const auto& [text, reason] : odd_parts) {
            if (statement.text().find(text) != std::string::npos && explained.insert(text).second)
                reasons += fmt::format("| `{}` | {} |\n", text, reason);
        }
        if (!reasons.empty()) page += "\n| part | reason |\n|---|---|\n" + reasons;
    }
    EXPECT_EQ(explained.size(), std::size(odd_parts)) << "the page explains a part that is gone";
    expect_golden("../../../docs/reference/statements.md", page);
}

}} // namespace rowq::test
