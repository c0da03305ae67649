// The tables that hold an Admin's jobs, and what the workers report about them, for one call.
#pragma once

#include "admin/live_state.hpp"
#include "sql/job_view.hpp"

#include <span>
#include <vector>

namespace rowq::detail::admin {

class JobTables {
public:
    // Reads the heartbeats. Throws `schema` if the dead-letter table does not exist.
    explicit JobTables(Target target);
    JobTables(const JobTables&) = delete;
    JobTables& operator=(const JobTables&) = delete;

    [[nodiscard]] const Target& target() const noexcept { return target_; }
    [[nodiscard]] const LiveState& live() const noexcept { return live_; }
    // The job table and, if there is one, the dead-letter table.
    [[nodiscard]] const std::vector<sql::JobView>& views() const noexcept { return views_; }

    // Returns the filter with its ids canonical, sorted and distinct. Empty if it names only ids
    // that no job can have. Throws `invalid_config` if the table cannot be filtered like that.
    [[nodiscard]] std::optional<JobFilter> checked(JobFilter filter) const;

    // These run queries at the target's time, in one round trip.
    [[nodiscard]] db::Result read(const sql::Statement& statement) const;
    [[nodiscard]] db::Results read_all(std::span<const sql::Statement> statements) const;

    // An `invalid_config` error that names the table.
    [[nodiscard]] Error invalid(std::string_view text) const;

private:
    Target target_;
    LiveState live_;
    Table dead_letter_table_;
    sql::Catalog dead_letter_catalog_;
    std::vector<sql::JobView> views_; // refer to the members above
};

[[nodiscard]] TableInfo table_info(const JobTables& tables);

// Decodes a value of sql::job_state(). Empty for NULL.
[[nodiscard]] std::optional<JobState> read_job_state(const Value& value);

} // namespace rowq::detail::admin
