// Implements Admin's actions on many jobs: checks their arguments and chooses their statements.
#pragma once

#include "admin/bulk_change.hpp"

#include <initializer_list>

namespace rowq::detail::admin {

// Performs one action. `source` and `options` must outlive it.
class BulkActions {
public:
    BulkActions(const Source& source, const JobFilter& filter, const BulkOptions& options);

    std::int64_t retry_now();
    std::int64_t cancel();
    std::int64_t remove();
    std::int64_t redrive(const std::optional<std::string>& to);
    std::int64_t purge(std::chrono::milliseconds age);

private:
    void require_state(std::string_view action, std::initializer_list<JobState> states) const;
    void require_dead_jobs() const;
    std::int64_t run(BulkChange::Statements statements);

    const Source& source_;
    const BulkOptions& options_;
    JobTables tables_;
    JobFilter filter_;                   // without its ids
    std::optional<std::vector<Id>> ids_; // empty: the filter names only impossible ids
    query::Inputs inputs_;
};

} // namespace rowq::detail::admin
