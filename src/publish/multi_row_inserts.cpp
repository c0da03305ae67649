#include "publish/multi_row_inserts.hpp"

#include "sql/insert.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rowq::detail {

const sql::Statement& InsertCache::get(
    const sql::Dialect& dialect, const sql::InsertShape& shape, std::size_t rows) {
    const std::lock_guard lock(mutex_);
    auto& insert = inserts_[{
        shape.priority, shape.due_at, shape.headers, shape.partition_key, shape.id, shape.columns,
        rows}];
    if (!insert) insert = sql::insert_jobs(dialect, table_, shape, rows);
    return *insert;
}

MultiRowInserts::MultiRowInserts(
    InsertCache& inserts, const sql::Dialect& dialect, const sql::InsertShape& shape)
    : inserts_(inserts),
      dialect_(dialect),
      shape_(shape),
      single_row_(inserts.get(dialect, shape, 1)) {
    for (std::size_t i = 0; i < parameters_.size(); ++i) {
        if (!sql::same_in_all_rows(parameters_[i])) per_row_.push_back(i);
    }
}

std::size_t MultiRowInserts::next_size(std::size_t rows) const noexcept {
    constexpr std::size_t max_parameters = 30'000; // per statement; SQLite allows 32,766
    if (per_row_.empty()) return 1;
    std::size_t size = max_rows;
    while (size > 1 && (size > rows || size * parameters_.size() > max_parameters)) size /= 10;
    return size;
}

std::vector<db::Call> MultiRowInserts::join(std::vector<db::Call> rows) const {
    std::vector<db::Call> inserts;
    for (auto row = rows.begin(); row != rows.end();) {
        const auto size = next_size(static_cast<std::size_t>(rows.end() - row));
        auto& insert = inserts.emplace_back(std::move(*row++));
        if (size == 1) continue;
        std::vector<Value> values;
        values.reserve(insert.parameters.size() + (size - 1) * per_row_.size());
        std::ranges::move(insert.parameters, std::back_inserter(values));
        for (std::size_t i = 1; i < size; ++i, ++row)
            for (const auto index : per_row_) values.push_back(std::move(row->parameters[index]));
        insert = {&inserts_.get(dialect_, shape_, size).query(), std::move(values)};
    }
    return inserts;
}

std::size_t MultiRowInserts::rows_of(const db::Call& insert) const noexcept {
    return per_row_.empty() ? 1
                            : 1 + (insert.parameters.size() - parameters_.size()) / per_row_.size();
}

const Value* MultiRowInserts::supplied_id(const db::Call& insert, std::size_t row) const {
    const auto given = std::ranges::find(parameters_, sql::Parameter::id);
    if (given == parameters_.end()) return nullptr;
    const auto index = static_cast<std::size_t>(given - parameters_.begin());
    if (row == 0) return &insert.parameters[index];
    const auto rank = std::ranges::find(per_row_, index) - per_row_.begin();
    const auto before = parameters_.size() + (row - 1) * per_row_.size();
    return &insert.parameters[before + static_cast<std::size_t>(rank)];
}

} // namespace rowq::detail
