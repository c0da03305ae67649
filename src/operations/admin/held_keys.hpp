// A customer that waits is no backlog. The jobs of a key are *held* if the key is paused or if, in strict order, its
// first job is not due yet. They look due, but no number of workers would start them.
#pragma once

#include "core/storage/sql/claims/key_survey.hpp"
#include "operations/admin/job_tables.hpp"

namespace rowq::detail::admin {

// Reads the heads of one queue's FIFO groups. It finds none unless the queue has a strict order by key, and the index for it.
class KeyHeads {
public:
    KeyHeads(const JobTables& tables, std::string queue); // `tables` must outlive this object

    struct Head {
        Id key;
        sql::KeyState state;
        std::optional<Timestamp> due_at; // empty if it waits for something else
    };

    [[nodiscard]] bool exist() const noexcept { return plan_.has_value(); }
    [[nodiscard]] const sql::CatalogIndex* index() const;
    // Visits at least the keys that have due jobs. A key without delayed jobs may be reported as free, with its earliest
    // due time. Returns whether these were all.
    using Visit = std::function<void(Head)>;
    bool read_all(std::size_t max_keys, const Visit& visit) const;
    [[nodiscard]] std::vector<Head> read(std::span<const std::string> keys) const;

private:
    struct Page {
        std::size_t keys = 0;
        Value last_key = {}; // NULL if no page follows
    };
    [[nodiscard]] Page read_by_rows(const Value& after, const Visit& visit) const;
    [[nodiscard]] Page read_by_keys(const Value& after, const Visit& visit) const;
    [[nodiscard]] db::Result fetch(const sql::Statement& statement, query::Inputs inputs) const;
    [[nodiscard]] std::optional<Head> head_at(const db::Result& rows, std::size_t row) const;

    const Target& target_;
    const std::string queue_;
    TableSpec ordered_ = target_.table;
    std::optional<sql::KeySurveyPlan> plan_;
};

struct DueJobs {
    Count count = {};
    std::optional<Timestamp> oldest = {};
    std::optional<Id> oldest_job = {};
};

// The jobs of a queue that look due.
struct SplitJobs {
    DueJobs held, due;
    std::map<std::string, DueJobs> due_by_kind;
};

// Not thread safe.
class HeldJobCounter {
public:
    // Without `exact`, reads a bounded number of jobs for each queue. `tables` must outlive this object.
    HeldJobCounter(const JobTables& tables, bool exact) : tables_(tables), exact_(exact) {}

    // Empty if no job is held. Without `counts_paused`, the jobs of paused keys are left out.
    [[nodiscard]] std::optional<SplitJobs> split(
        const std::string& queue, bool counts_paused = true);

private:
    [[nodiscard]] std::vector<Id> paused_keys(const std::string& queue);
    void count_keys(
        const std::string& queue, const sql::CatalogIndex* index, std::span<const Id> keys,
        DueJobs& sum, SplitJobs* by_kind) const;
    void add(const sql::Statement& select, DueJobs& sum, SplitJobs* by_kind) const;
    [[nodiscard]] std::int64_t max_jobs() const noexcept { return exact_ ? INT32_MAX : 10'000; }

    const JobTables& tables_;
    const bool exact_;
    std::optional<std::vector<Pause>> pauses_;
};

} // namespace rowq::detail::admin
