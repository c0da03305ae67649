#include "features/workflow/run_traces.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/storage/sql/schema/column_types.hpp"

namespace rowq::detail::workflow {

RunTraces::RunTraces(const TableSpec& table, const sql::Catalog& catalog)
    : shows_crashes_(
          table.claims_count_attempts() ||
          (table.strategy() == ClaimStrategy::lease && !table.fifo())) {
    for (const auto& column : table.columns()) {
        const auto* found = column.role == Role::headers ? catalog.find(column.name) : nullptr;
        if (found == nullptr) continue;
        has_writable_headers_ = !found->computed;
        max_headers_length_ = sql::declared_length(*found);
    }
}

bool RunTraces::show_journal_of(const Content& job) const {
    constexpr int max_mark_length = 512; // the mark names the table
    const std::string& headers = job.headers;
    if (!shows_crashes_ || !has_writable_headers_) return false;
    if (max_headers_length_ && std::ssize(headers) + max_mark_length > *max_headers_length_)
        return false;
    return headers == "{}" || (headers.starts_with('{') && is_valid_json(headers));
}

} // namespace rowq::detail::workflow
