// The shared pieces of statements that keep groups in order.
#include "sql/text.hpp"

namespace rowq::detail::sql {

void Pieces::in_queue(Writer& text, std::string_view glue) const {
    if (const auto* queue = table_.queue_column())
        text << glue << dialect_.quote(*queue) << " = " << Parameter::queue;
}

void Pieces::free_head(Writer& text, std::string_view readable) const {
    due_head(text, readable);
    none_in_work(text, " AND ");
}

void Pieces::due_head(Writer& text, std::string_view readable) const {
    text << "EXISTS (SELECT 1 FROM " << table() << " WHERE " << column(Role::id) << " = ";
    head(text, readable);
    due_in_group(text, " AND ", "", undated_ ? Instants::any : Instants::given);
    text << ")";
}

void Pieces::head(Writer& text, std::string_view readable) const {
    text << "(SELECT " << column(Role::id) << " FROM " << pending_rows();
    const auto scan = for_ordered_scan();
    scan.unfinished_rows(text, " WHERE ");
    not_skipped(text);
    if (!readable.empty()) text << " AND " << readable;
    text << " ORDER BY " << scan.scan_order() << " LIMIT 1)";
}

void Pieces::none_in_work(Writer& text, std::string_view glue) const {
    if (table_.strategy() != ClaimStrategy::lease) return;
    text << glue << "NOT EXISTS (SELECT 1 FROM " << leased_rows();
    unfinished_rows(text, " WHERE ");
    text << " AND " << column(Role::locked_until) << " > " << Parameter::lease_cutoff << ")";
}

void Pieces::none_leased(Writer& text, std::string_view glue) const {
    if (table_.strategy() != ClaimStrategy::lease) return;
    text << glue << "NOT EXISTS (SELECT 1 FROM " << leased_rows();
    unfinished_rows(text, " WHERE ");
    text << " AND " << column(Role::locked_until) << " IS NOT NULL)";
}

ResultColumn Pieces::group_result() const {
    return {column(Role::queue), table_.ordered_by_key() ? Output::partition_key : Output::group};
}

IndexParts Pieces::in_work_index() const {
    const std::string lease = column(Role::locked_until);
    return index_on(
        table_.ordered_by_key() ? "_key_in_work" : "_in_work", lease, lease + " IS NOT NULL");
}

void Pieces::lease_ended(Writer& text, std::string_view glue) const {
    unfinished_rows(text, glue);
    text << " AND " << column(Role::locked_until) << " <= " << Parameter::lease_cutoff;
}

} // namespace rowq::detail::sql
