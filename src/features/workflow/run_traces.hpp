// A replay that returns before its first step must not succeed, so a worker has to know that its job
// has a journal. Usually the job's row tells: a settlement marks the headers, and a crash leaves a
// counted attempt or an expired lease. If the row may show neither, the worker asks the database.
#pragma once

#include "core/model/table/description.hpp"
#include "core/storage/sql/schema/catalog.hpp"

#include <rowq/detail/delivery_state.hpp>

#include <optional>

namespace rowq::detail::workflow {

// Knows what an earlier run leaves in the rows of one table.
class RunTraces {
public:
    RunTraces(const TableSpec& table, const sql::Catalog& catalog);

    // Whether the job's row would show an earlier run that has taken a step, however that has ended.
    [[nodiscard]] bool show_journal_of(const Content& job) const;

private:
    bool shows_crashes_;
    bool has_writable_headers_ = false;
    std::optional<int> max_headers_length_;
};

} // namespace rowq::detail::workflow
