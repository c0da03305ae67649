// Combines the jobs of one push into multi-row inserts.
#include "publish/inserts.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rowq::detail {

namespace {

constexpr std::size_t max_parameters = 30'000; // per statement; SQLite allows 32,766

} // namespace

const query::Prepared& Inserts::get(
    const sql::Dialect& dialect, const sql::InsertShape& shape, std::size_t rows) {
    const std::lock_guard lock(mutex_);
    auto& insert =
        inserts_[{shape.priority, shape.due_at, shape.headers, shape.partition_key, rows}];
    if (insert.empty()) insert = query::Prepared(dialect.insert(table_, shape, rows));
    return insert;
}

JoinedInserts::JoinedInserts(
    Inserts& inserts, const sql::Dialect& dialect, const sql::InsertShape& shape)
    : inserts_(inserts), dialect_(dialect), shape_(shape), one_(inserts.get(dialect, shape, 1)) {
    const auto& parameters = one_.statement().parameters;
    for (std::size_t i = 0; i < parameters.size(); ++i) {
        if (!sql::same_in_all_rows(parameters[i])) own_.push_back(i);
    }
}

std::size_t JoinedInserts::next(std::size_t rows) const noexcept {
    if (own_.empty()) return 1;
    std::size_t size = max_rows;
    while (size > 1 && (size > rows || size * one_.statement().parameters.size() > max_parameters))
        size /= 10;
    return size;
}

std::vector<db::Call> JoinedInserts::join(std::vector<db::Call> rows) const {
    std::vector<db::Call> inserts;
    for (auto row = rows.begin(); row != rows.end();) {
        const auto size = next(static_cast<std::size_t>(rows.end() - row));
        auto& insert = inserts.emplace_back(std::move(*row++));
        if (size == 1) continue;
        std::vector<Value> values;
        values.reserve(insert.parameters.size() + (size - 1) * own_.size());
        std::ranges::move(insert.parameters, std::back_inserter(values));
        for (std::size_t i = 1; i < size; ++i, ++row)
            for (const auto place : own_) values.push_back(std::move(row->parameters[place]));
        insert = {&inserts_.get(dialect_, shape_, size).query(), std::move(values)};
    }
    return inserts;
}

std::size_t JoinedInserts::rows_of(const db::Call& insert) const noexcept {
    const auto first = one_.statement().parameters.size();
    return own_.empty() ? 1 : 1 + (insert.parameters.size() - first) / own_.size();
}

const Value* JoinedInserts::given_id(const db::Call& insert, std::size_t row) const {
    const auto& parameters = one_.statement().parameters;
    const auto given = std::ranges::find(parameters, sql::Parameter::id);
    if (given == parameters.end()) return nullptr;
    const auto place = static_cast<std::size_t>(given - parameters.begin());
    if (row == 0) return &insert.parameters[place];
    const auto rank = std::ranges::find(own_, place) - own_.begin();
    const auto before = parameters.size() + (row - 1) * own_.size();
    return &insert.parameters[before + static_cast<std::size_t>(rank)];
}

} // namespace rowq::detail
