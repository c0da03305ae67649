#include "core/engine/claim/settle/records.hpp"

#include <algorithm>
#include <iterator>
#include <map>

namespace rowq::detail::claim {

void RecordWrites::add(const std::shared_ptr<Record>& record) {
    if (!record) return;
    record->was_sent = record->writer().is_writable();
    if (record->was_sent) records_.push_back(record);
}

std::vector<db::Call> RecordWrites::calls() const {
    std::map<const RecordWriter*, std::vector<const Record*>> by_table;
    for (const auto& record : records_) by_table[&record->writer()].push_back(record.get());
    std::vector<db::Call> all;
    for (const auto& [writer, records] : by_table)
        std::ranges::move(writer->inserts(records), std::back_inserter(all));
    return all;
}

const db::OptionalWrites* RecordWrites::optional() {
    if (empty()) return nullptr;
    optional_.calls = calls();
    optional_.on_failure = [this](const Error& error) { failed(error); };
    return &optional_;
}

void RecordWrites::failed(const Error& error) const {
    for (const auto& record : records_) {
        record->was_sent = error.outcome_unknown();
        record->writer().write_failed(error);
    }
}

void write_rest_later(const Records& records) {
    for (const auto& record : records) {
        if (!record->was_sent) record->writer().write_later(*record);
    }
}

} // namespace rowq::detail::claim
