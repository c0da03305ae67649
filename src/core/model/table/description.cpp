// Converts the public fixed-size Description to the internal Table.
#include "core/model/table/description.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <rowq/any_table.hpp>
#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rowq::detail {

TimeEncoding TimeEncoding::of(TimeFormat format) noexcept {
    using namespace std::chrono_literals;
    switch (format) {
    case TimeFormat::whole_seconds: return {.step = 1s};
    case TimeFormat::epoch_seconds: return {.is_epoch = true, .step = 1s};
    case TimeFormat::epoch_milliseconds: return {.is_epoch = true, .step = 1ms};
    case TimeFormat::timestamp: break;
    }
    return {};
}

Value TimeEncoding::encode(Timestamp time) const {
    const std::int64_t steps = (time - offset).time_since_epoch() / step;
    if (is_epoch) return steps;
    return Timestamp(steps * step);
}

std::optional<Timestamp> TimeEncoding::decode(const Value& value) const {
    if (!is_epoch) {
        const auto time = as_timestamp(value);
        return time && *time < Timestamp::max() - offset ? *time + offset : time;
    }
    const auto steps = as_integer(value);
    const auto max_steps = (Timestamp::duration::max() - offset) / step;
    if (!steps || *steps > max_steps || *steps < -max_steps) return std::nullopt;
    return Timestamp(*steps * step) + offset;
}

Timestamp TimeEncoding::round_up(Timestamp time) const noexcept {
    return time + (step - (time - offset).time_since_epoch() % step) % step;
}

std::string TimeEncoding::encode_as_text(Timestamp time) const {
    const Value value = encode(time);
    return is_epoch ? std::to_string(std::get<std::int64_t>(value))
                    : format_timestamp(std::get<Timestamp>(value));
}

std::string_view to_string(Status status) noexcept {
    static constexpr std::array names{"pending", "running", "done", "dead"};
    return names.at(static_cast<std::size_t>(status));
}

Ordering key_ordering(FifoOrder order) noexcept {
    return static_cast<Ordering>(static_cast<int>(Ordering::key) + static_cast<int>(order));
}

Ordering queue_ordering(FifoOrder order) noexcept {
    return static_cast<Ordering>(static_cast<int>(Ordering::queue) + static_cast<int>(order));
}

FifoOrder fifo_order_of(Ordering order) noexcept {
    for (const auto one : {FifoOrder::strict, FifoOrder::strict_skip_dead}) {
        if (order == key_ordering(one) || order == queue_ordering(one)) return one;
    }
    return FifoOrder::relaxed;
}

namespace {

Value status_value(const std::optional<StatusCode>& code) {
    if (!code) return Null{};
    if (code->kind == StatusCode::boolean) return code->number != 0;
    if (code->kind == StatusCode::integer) return code->number;
    return std::string(code->text.view());
}

} // namespace

TableSpec::TableSpec(const Description& description)
    : declared_(std::make_shared<const Description>(description)),
      name_(description.table.view()),
      id_format_(description.id_format),
      row_json_(description.row_json),
      condition_(description.filter.view()),
      isolation_(description.isolation),
      null_queue_(description.null_queue.view()),
      declared_lease_(description.lease),
      declares_order_(description.order_by.size > 0),
      first_attempt_(description.first_attempt),
      largest_priority_first_(description.largest_priority_first),
      keeps_locked_at_(description.keeps_locked_at),
      has_finished_at_(description.has_finished_at),
      max_error_length_(description.max_error_length) {
    for (std::size_t i = 0; i < description.count; ++i) {
        const auto& column = description.columns[i];
        add_column(
            {std::string(column.name.view()), column.role, column.generated, column.format,
             column.is_lease_start, column.may_be_missing, column.is_implicit});
        if (in_row(column.role)) row_columns_.push_back(columns_.back().name);
        if (column.role == Role::queue) filter_column_ = columns_.back().name;
    }
    std::stable_partition(columns_.begin(), columns_.end(), [](const auto& column) {
        return column.role != Role::header_column;
    });
    std::ranges::transform(description.statuses, statuses_.begin(), status_value);
    for (const auto& code : description.other_pending) {
        if (code) other_pending_.push_back(status_value(code));
    }
    set_lease(declared_lease_.value_or(std::chrono::seconds(30)));

    const std::string_view order = description.order_by.view();
    if (has(Role::due_at) && (order.empty() || order == column(Role::due_at))) {
        order_role_ = Role::due_at;
    } else if (!order.empty() && order != column(Role::id)) {
        order_role_ = Role::order_by;
        add_column({std::string(order), Role::order_by, true});
    }

    set_lock_key(description.lock_key.view());
    if (description.order) set_ordering(*description.order);
}

void TableSpec::add_column(TableColumn column) {
    columns_.push_back(std::move(column));
    index_roles();
}

void TableSpec::index_roles() noexcept {
    roles_.reset();
    for (const auto& column : columns_) roles_[static_cast<std::size_t>(column.role)] = true;
}

std::vector<Value> TableSpec::values(Status status) const {
    auto all = status == Status::pending ? other_pending_ : std::vector<Value>();
    if (has(status)) all.insert(all.begin(), value(status));
    return all;
}

void TableSpec::set_ordering(Ordering order) noexcept {
    ordering_ = order;
    fifo_ = orders_by_queue(order);
    fifo_order_ = fifo_ ? fifo_order_of(order) : FifoOrder::relaxed;
}

void TableSpec::set_lock_key(std::string_view key) {
    lock_key_.clear();
    while (!key.empty()) {
        const bool is_column = key.front() == '{';
        if (is_column) key.remove_prefix(1);
        const auto end = key.find(is_column ? '}' : '{');
        lock_key_.push_back({std::string(key.substr(0, end)), is_column});
        key.remove_prefix(end == std::string_view::npos ? key.size() : end + (is_column ? 1 : 0));
    }
}

TableSpec TableSpec::named(std::string name) const {
    TableSpec table = *this;
    table.name_ = std::move(name);
    return table;
}

TableSpec TableSpec::with_key_access(KeyAccess access) const {
    TableSpec table = *this;
    table.key_access_ = access;
    return table;
}

std::string_view TableSpec::schema() const noexcept {
    const auto dot = name_.find('.');
    return dot == std::string::npos ? std::string_view() : std::string_view(name_).substr(0, dot);
}

std::string_view TableSpec::relation() const noexcept {
    return std::string_view(name_).substr(schema().empty() ? 0 : schema().size() + 1);
}

ClaimStrategy TableSpec::strategy() const noexcept {
    if (has(Role::locked_until)) return ClaimStrategy::lease;
    return lock_key_.empty() ? ClaimStrategy::row_lock : ClaimStrategy::advisory;
}

const TableColumn* TableSpec::find(Role role) const noexcept {
    const auto found = std::ranges::find(columns_, role, &TableColumn::role);
    return found == columns_.end() ? nullptr : &*found;
}

const TableColumn* TableSpec::find_named(std::string_view name) const noexcept {
    const auto found = std::ranges::find(columns_, name, &TableColumn::name);
    return found == columns_.end() ? nullptr : &*found;
}

bool TableSpec::is_header_column(std::string_view name) const noexcept {
    return std::ranges::any_of(columns_, [&](const auto& column) {
        return column.role == Role::header_column && column.name == name;
    });
}

const std::string& TableSpec::column(Role role) const {
    if (const auto* found = find(role)) return found->name;
    throw Error(ErrorCode::invalid_config, "no column has the role " + std::string(to_string(role)))
        .at(name_, "");
}

void TableSpec::set_lease(std::chrono::milliseconds length) noexcept {
    lease_ = length;
    for (auto& column : columns_) {
        if (column.is_lease_start) column.time.offset = length;
    }
}

TimeEncoding TableSpec::time(Role role) const noexcept {
    const auto* found = find(role);
    return found == nullptr ? TimeEncoding{} : found->time;
}

void TableSpec::limit_precision(Role role, std::chrono::microseconds step) noexcept {
    for (auto& column : columns_) {
        if (column.role == role && !column.time.is_epoch)
            column.time.step = std::max(column.time.step, step);
    }
}

std::vector<Role> TableSpec::finish_markers() const {
    if (has(Role::status)) return {Role::status};
    std::vector<Role> markers;
    if (has(Role::processed_at)) markers.push_back(Role::processed_at);
    if (has(Role::failed_at) && !dead_head_blocks()) markers.push_back(Role::failed_at);
    return markers;
}

void TableSpec::use_custom_fetch() {
    const bool payload = has(Role::payload);
    for (const auto& column : columns_) {
        if (payload ? column.role == Role::payload : in_row(column.role))
            fetched_.push_back(column);
    }
    remove_columns([](const auto& column) {
        return column.role == Role::payload || column.role == Role::data;
    });
    row_columns_.clear();
}

void TableSpec::order_by_key(FifoOrder order) {
    remove_columns([](const auto& column) { return column.role == Role::queue; });
    for (auto& column : columns_) {
        if (column.role == Role::partition_key) column.role = Role::queue;
    }
    index_roles();
    fifo_ = all_fifo_groups_ = ordered_by_key_ = true;
    ordering_ = key_ordering(order);
    fifo_order_ = order;
}

std::vector<std::string> TableSpec::indexed_queue_columns() const {
    std::vector<std::string> names;
    if (const auto* queue = queue_column()) names.push_back(*queue);
    if (has(Role::queue) && null_queue_.empty()) names.push_back(column(Role::queue));
    if (reads_by_key()) names.push_back(column(Role::partition_key));
    return names;
}

std::string TableSpec::job_selection() const {
    std::string text;
    const auto add = [&](std::string_view name, std::string_view value) {
        if (!value.empty()) text += fmt::format("{} {}:{}\n", name, value.size(), value);
    };
    for (const Role role :
         {Role::queue, Role::kind, Role::status, Role::processed_at, Role::failed_at}) {
        if (has(role)) add(to_string(role), column(role));
    }
    for (const Status status : all_statuses) {
        for (const auto& one : values(status)) add(to_string(status), as_text(one).value_or(""));
    }
    for (const auto& kind : std::set(kinds_.begin(), kinds_.end())) add("takes", "kind " + kind);
    if (only_job_) add("takes", "job " + rowq::to_string(*only_job_));
    add("filter", filter_column_);
    add("null_queue", null_queue_);
    add("where", condition_);
    if (fifo_) add("order", rowq::to_string(ordering()));
    return text;
}

} // namespace rowq::detail

namespace rowq {

std::string_view to_string(Role role) noexcept {
    static constexpr std::array names{
        "id",           "queue",         "priority", "due_at",        "attempt",    "locked_until",
        "processed_at", "partition_key", "headers",  "payload",       "status",     "locked_by",
        "failed_at",    "last_error",    "errors",   "created_at",    "unique_key", "unique_slot",
        "kind",         "started_at",    "order_by", "header_column", "data"};
    return names.at(static_cast<std::size_t>(role));
}

std::string_view AnyTable::column(Role role) const noexcept {
    if (role == Role::order_by) return description_.order_by.view();
    for (std::size_t i = 0; i < description_.count; ++i) {
        if (description_.columns[i].role == role) return description_.columns[i].name.view();
    }
    return {};
}

bool AnyTable::is_header_column(std::string_view column_name) const {
    return detail::TableSpec(description_).is_header_column(column_name);
}

ClaimStrategy AnyTable::claim() const { return detail::TableSpec(description_).strategy(); }

bool AnyTable::has_dead_state() const { return detail::TableSpec(description_).has_dead_state(); }

bool AnyTable::keeps_done_jobs() const { return detail::TableSpec(description_).keeps_done_jobs(); }

Table<void> AnyTable::to_table() const {
    if (row_mode())
        throw Error(ErrorCode::invalid_config, "to_table() needs a table in payload mode")
            .at(name(), "");
    return detail::Access::make<Table<void>>(description_);
}

} // namespace rowq
