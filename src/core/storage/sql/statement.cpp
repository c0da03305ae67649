// Stores a statement's text, and replaces it after a schema change.
#include "core/storage/sql/statement.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::sql {

Statement::Statement(std::string text, std::vector<Parameter> bound, std::vector<Output> returned)
    : parameters(std::move(bound)), outputs(std::move(returned)) {
    versions_->current = &versions_->all.emplace_front(std::move(text));
}

void Statement::replace_text(const Statement& other) const {
    if (other.parameters != parameters || other.outputs != outputs) return;
    auto& all = versions_->all;
    const auto known = std::ranges::find(all, other.query());
    versions_->current = known != all.end() ? &*known : &all.emplace_front(other.query());
}

} // namespace rowq::detail::sql
