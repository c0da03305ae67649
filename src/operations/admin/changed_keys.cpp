#include "operations/admin/changed_keys.hpp"

#include "core/storage/query/bind.hpp"
#include "core/storage/sql/states/job_view.hpp"
#include "features/control/rules.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::admin {

void ChangedKeys::note(const sql::TableSql& t, std::span<const Id> ids) {
    keys_.clear();
    if (!t.table.keyed()) return;
    if (!deletes_) {
        const auto select = sql::select_keys_of_jobs(t, ids);
        const auto found =
            read_unless_locked(target_.database, std::array{query::bind(select, {})});
        for (const auto& value : found.front().values) {
            if (auto key = as_text(value)) keys_.push_back(std::move(*key));
        }
    } else if (has_strict_order()) {
        keys_.emplace_back(); // stands for all
    }
    if (!keys_.empty() && !has_control_tables_)
        has_control_tables_ = schema_.locate(sql::rules_table) == control::TableAccess::readable;
}

// Only there does a job hold up others.
bool ChangedKeys::has_strict_order() const {
    const auto is_strict = [](Ordering order) {
        return orders_by_key(order) && fifo_order_of(order) != FifoOrder::relaxed;
    };
    return is_strict(target_.table.ordering()) ||
           std::ranges::any_of(tables_.live().workers, [&](const WorkerInfo& worker) {
               return std::ranges::any_of(
                   worker.subscriptions, is_strict, &WorkerSubscription::order);
           });
}

void ChangedKeys::announce() {
    control::announce_changed_keys(
        target_.database, target_.table.name(),
        has_control_tables_ == true ? &schema_.statements() : nullptr, std::exchange(keys_, {}));
}

} // namespace rowq::detail::admin
