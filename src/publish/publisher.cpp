// The publisher: inserts all jobs of one push in a single transaction.
#include "base/value_conversions.hpp"
#include "db/database.hpp"
#include "db/fork.hpp"
#include "db/open_transaction.hpp"
#include "db/retrying.hpp"
#include "notify/notifier.hpp"
#include "publish/inserts.hpp"
#include "query/prepared.hpp"
#include "sql/dialect.hpp"
#include "table/description.hpp"

#include <rowq/publisher.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <optional>
#include <span>
#include <utility>

namespace rowq::detail {

namespace {

// Keeps due times within what databases and clocks can hold.
constexpr std::chrono::hours longest_delay(24 * 36'525);

// Maximum bytes of row data per round trip. Even if escaping doubles the size, it stays within 1
// MiB, the smallest max_allowed_packet in common use.
constexpr std::size_t most_bytes = 1U << 19U;

sql::InsertShape shape_of(const PushOptions& options) {
    return {
        options.priority.has_value(), options.delay || options.due_at, options.headers.has_value(),
        options.partition_key.has_value()};
}

} // namespace

// The jobs and options of one push.
struct PublisherCore::Rows {
    std::size_t count;
    const Row& row;
    const PushOptions& options;
    std::optional<db::Call> last = {}; // runs after the inserts, in the same transaction
    const IdSink* sink = nullptr;      // null: the ids are collected and returned
};

struct PublisherCore::State {
    State(Broker& b, const Description& description, std::string g, bool mode)
        : lent(database_of(b)),
          clock(clock_of(b)),
          notifier(notifier_of(b)),
          table(description),
          group(std::move(g)),
          row_mode(mode) {}

    [[nodiscard]] Error located(ErrorCode code, std::string_view text) const {
        return Error(code, text).at(table.name(), group.empty() ? table.name() : group);
    }

    void check_config() const;
    [[nodiscard]] std::shared_ptr<db::Database> open() const;
    void check_headers(const std::string& text) const;
    [[nodiscard]] std::vector<Value> written_columns(std::vector<Value> row) const;
    void check(const PushOptions& options) const;
    // A callback that runs the given work in one transaction.
    using Run = std::function<void(db::Database&, const db::Database::Work&)>;
    [[nodiscard]] std::vector<Id> write(const Rows& rows, const Run& run);
    [[nodiscard]] std::function<void()> waker() const;

    db::OwningProcess process;
    std::weak_ptr<db::Database> lent; // owned by the broker
    std::shared_ptr<const Clock> clock;
    std::weak_ptr<notify::Notifier> notifier;
    Table table;
    std::string group;
    bool row_mode;
    // Set once a push has shown that the server reports ids. Until then, ids are checked before the
    // commit.
    std::atomic<bool> returns_ids{false};
    Inserts inserts{table};
};

void PublisherCore::State::check_config() const {
    if (table.has(Role::queue) && group.empty())
        throw located(
            ErrorCode::invalid_config,
            "the table has a queue column: specify the queue to publish to");
    if (!table.has(Role::queue) && !group.empty())
        throw located(
            ErrorCode::invalid_config, "the table has no queue column: omit the queue name");
    if (!row_mode && !table.has(Role::payload))
        throw located(
            ErrorCode::invalid_config,
            "the table's description has no payload column to publish into");
    if (!row_mode && !table.find(Role::id)->generated)
        throw located(
            ErrorCode::invalid_config,
            "the publisher cannot supply an id: mark the id column as generated, or use row mode");
}

std::shared_ptr<db::Database> PublisherCore::State::open() const {
    if (auto database = lent.lock()) return database;
    throw located(ErrorCode::closed, "the publisher's broker was destroyed; nothing was written");
}

// Headers are stored verbatim, so this only checks that they are a JSON object.
void PublisherCore::State::check_headers(const std::string& text) const {
    const auto json = nlohmann::json::parse(text, nullptr, false);
    if (!json.is_object()) throw located(ErrorCode::header, "headers must be a JSON object");
}

void PublisherCore::State::check(const PushOptions& options) const {
    process.check("publisher");
    const auto need = [&](bool given, Role role) {
        if (given && !table.has(role))
            throw located(
                ErrorCode::invalid_config,
                fmt::format(
                    "the push options set {}, but the table's description has no such column",
                    to_string(role)));
    };
    need(options.delay || options.due_at, Role::retry_after);
    need(options.priority.has_value(), Role::priority);
    need(options.headers.has_value(), Role::headers);
    need(options.partition_key.has_value(), Role::partition_key);
    if (options.partition_key && row_mode)
        throw located(
            ErrorCode::invalid_config,
            "in row mode, set the partition key in the row's member, not in the push options");
    if (options.headers) check_headers(options.headers->text());
    if (options.delay && options.due_at)
        throw located(
            ErrorCode::invalid_config, "the push options set both delay and due_at: use only one");
    const auto due = options.due_at.value_or(Timestamp{});
    if (options.delay.value_or(std::chrono::microseconds{0}) > longest_delay || due < Timestamp{} ||
        due - longest_delay > clock->now())
        throw located(
            ErrorCode::invalid_config,
            "a job's due time must be between 1970 and 100 years from now");
}

// Returns the member values to insert, in description order, omitting generated columns.
std::vector<Value> PublisherCore::State::written_columns(std::vector<Value> row) const {
    std::vector<Value> written;
    std::size_t member = 0;
    for (const auto& column : table.columns()) {
        if (!in_row(column.role)) continue;
        auto& value = row.at(member++);
        if (column.generated) continue;
        const auto* text = std::get_if<std::string>(&value);
        if (column.role == Role::id && text != nullptr && !is_text_id(*text))
            throw Error(ErrorCode::publish, "a text id must be UTF-8 text without zero bytes");
        written.push_back(std::move(value));
    }
    return written;
}

// Executes one push: sends its rows in batches and collects their ids.
class PublisherCore::Push {
public:
    Push(State& state, const sql::Dialect& dialect, const Rows& rows)
        : state_(state), rows_(rows), inserts_(state.inserts, dialect, shape_of(rows.options)) {
        if (inserts_.next(rows.count) > 1) id_step_ = query::Prepared(dialect.id_step());
    }

    [[nodiscard]] std::vector<Id> into(const std::function<void(const db::Database::Work&)>& run);

private:
    [[nodiscard]] std::vector<db::Call> calls(std::size_t& next) const;
    void read_ids(db::Results results, std::span<const db::Call> calls);
    [[nodiscard]] std::optional<Id> id_of(
        std::size_t row, const db::Call& call, const db::Result& result) const;
    // True if the insert returns the id column. Otherwise the server reports its auto-increment
    // value, which may belong to another column.
    [[nodiscard]] bool returns_ids() const noexcept {
        return !inserts_.one().statement().outputs.empty();
    }

    State& state_;
    const Rows& rows_;
    JoinedInserts inserts_;
    query::Prepared id_step_;
    std::int64_t step_ = 1;
    std::vector<Id> ids_;
    std::size_t streamed_ = 0; // ids passed to the sink
};

std::vector<Id> PublisherCore::Push::into(
    const std::function<void(const db::Database::Work&)>& run) {
    std::size_t next = 0;
    // Encode the first batch before the transaction begins. Usually it is the only one.
    auto now = calls(next);
    const bool single_message = next == rows_.count;
    bool retry = false;
    const auto work = [&](db::Transaction& transaction) {
        ids_.clear();
        streamed_ = 0;
        if (rows_.sink == nullptr) ids_.reserve(rows_.count);
        if (std::exchange(retry, true) && !single_message) {
            next = 0;
            now = calls(next);
        }
        while (next < rows_.count) {
            read_ids(transaction.run(now), now);
            now.clear();
            now = calls(next);
        }
        // Read the ids before the commit if that step can fail: a trigger may suppress some of the
        // rows, and a sink may throw.
        if (rows_.sink == nullptr &&
            (returns_ids() ? rows_.count == 1 : state_.returns_ids.load())) {
            read_ids(transaction.finish(now), now);
        } else {
            read_ids(transaction.run(now), now);
            static_cast<void>(transaction.finish({}));
            state_.returns_ids = true;
        }
        return db::Results{};
    };
    run(work);
    return std::move(ids_);
}

// Builds the calls of one round trip, starting at row `next` and advancing it. Each row gets its
// own timestamp, so that the jobs of one push stay in order.
std::vector<db::Call> PublisherCore::Push::calls(std::size_t& next) const {
    query::NewRow written;
    written.priority = rows_.options.priority.value_or(0);
    if (rows_.options.headers) written.headers = rows_.options.headers->text();
    if (rows_.options.partition_key)
        written.partition_key =
            std::visit([](const auto& key) { return Value{key}; }, *rows_.options.partition_key);
    query::Inputs inputs;
    inputs.group = state_.group;
    inputs.row = &written;
    const bool first = next == 0;
    std::vector<db::Call> rows;
    rows.reserve(std::min(rows_.count - next, JoinedInserts::max_rows));
    std::size_t bytes = 0;
    for (; next < rows_.count && rows.size() < JoinedInserts::max_rows && bytes < most_bytes;
         ++next) {
        auto values = rows_.row(next);
        if (state_.row_mode) values = state_.written_columns(std::move(values));
        written.values = values;
        inputs.now = state_.clock->now();
        inputs.due_at = inputs.now + rows_.options.delay.value_or(std::chrono::microseconds{0});
        if (rows_.options.due_at)
            inputs.due_at = *rows_.options.due_at + std::chrono::microseconds(next);
        rows.push_back(inserts_.one().call(inputs));
        for (const auto& value : rows.back().parameters) bytes += size_of(value);
    }
    // If the last row took the batch over the size limit, it gets its own statement.
    std::vector<db::Call> large;
    if (bytes > most_bytes && rows.size() > 1) {
        large.push_back(std::move(rows.back()));
        rows.pop_back();
    }
    auto calls = inserts_.join(std::move(rows));
    std::ranges::move(large, std::back_inserter(calls));
    if (first && !id_step_.empty()) calls.insert(calls.begin(), id_step_.call({}));
    if (next == rows_.count && rows_.last) calls.push_back(*rows_.last);
    return calls;
}

void PublisherCore::Push::read_ids(db::Results results, std::span<const db::Call> calls) {
    for (std::size_t i = 0; i < results.size(); ++i) {
        const db::Query* const query = calls[i].query;
        if (query == &id_step_.query()) step_ = as_integer(results[i].at(0, 0)).value_or(1);
        const bool inserts =
            query != &id_step_.query() && (!rows_.last || query != rows_.last->query);
        const std::size_t rows = inserts ? inserts_.rows_of(calls[i]) : 0;
        for (std::size_t row = 0; row < rows; ++row) {
            auto id = id_of(row, calls[i], results[i]);
            if (!id)
                throw state_.located(
                    ErrorCode::publish,
                    "the server returned no id for the job: make the id column AUTO_INCREMENT, or "
                    "supply the id in row mode");
            if (rows_.sink != nullptr)
                (*rows_.sink)(streamed_++, *id);
            else
                ids_.push_back(std::move(*id));
        }
    }
}

std::optional<Id> PublisherCore::Push::id_of(
    std::size_t row, const db::Call& call, const db::Result& result) const {
    if (returns_ids()) return row < result.rows() ? as_id(result.at(row, 0)) : std::nullopt;
    if (const auto* const given = inserts_.given_id(call, row)) return as_id(*given);
    if (result.rows() == 0) return std::nullopt;
    const std::uint64_t id =
        read_unsigned(result.at(0, 0)) + row * static_cast<std::uint64_t>(step_);
    if (std::in_range<std::int64_t>(id)) return static_cast<std::int64_t>(id);
    return std::to_string(id);
}

std::vector<Id> PublisherCore::State::write(const Rows& rows, const Run& run) {
    check(rows.options);
    const auto database = open();
    if (rows.count == 0) return {};
    try {
        return Push(*this, sql::dialect_for(database->kind()), rows).into([&](const auto& work) {
            run(*database, work);
        });
    } catch (const Error& error) {
        const auto code = error.code() == ErrorCode::database ? ErrorCode::publish : error.code();
        throw Error(code, "publishing failed: " + error.text(), error.details())
            .at(table.name(), group.empty() ? table.name() : group);
    }
}

std::function<void()> PublisherCore::State::waker() const {
    return [name = table.name(), queue = group, others = notifier] {
        wake_process(name, queue);
        if (const auto open = others.lock()) open->announce(name, queue);
    };
}

PublisherCore::PublisherCore(
    Broker& broker, const Description& table, std::string group, bool row_mode)
    : state_(std::make_unique<State>(broker, table, std::move(group), row_mode)) {
    state_->check_config();
}
PublisherCore::PublisherCore(PublisherCore&&) noexcept = default;
PublisherCore& PublisherCore::operator=(PublisherCore&& other) noexcept {
    PublisherCore previous(std::move(other));
    state_.swap(previous.state_);
    return *this;
}
PublisherCore::~PublisherCore() {
    if (state_ && !state_->process.is_current()) db::leak_inherited(state_);
}

std::vector<Id> PublisherCore::push(std::size_t count, const Row& row, const PushOptions& options) {
    auto ids = state_->write({count, row, options}, [](auto& database, const auto& work) {
        db::retrying(database, [&] { return database.transact(work); });
    });
    if (!ids.empty()) wake();
    return ids;
}

std::vector<Id> PublisherCore::push(
    TxState& tx, std::size_t count, const Row& row, const PushOptions& options) {
    auto& transaction = static_cast<db::OpenTransaction&>(tx); // the only TxState implementation
    auto ids = state_->write({count, row, options}, [&](auto& database, const auto& work) {
        transaction.run(db::library_of(database.kind()), work);
    });
    if (!ids.empty()) transaction.after_commit(state_->waker());
    return ids;
}

std::vector<Id> PublisherCore::push(
    NativeSession session, std::size_t count, const Row& row, const PushOptions& options) {
    const auto notifier = state_->notifier.lock();
    Rows rows{count, row, options};
    if (notifier) rows.last = notifier->announcement(state_->table.name(), state_->group);
    bool committed = false;
    auto ids = state_->write(rows, [&](auto& database, const auto& work) {
        db::check_library(session.library, db::library_of(database.kind()));
        if (session.handle == nullptr)
            throw Error(ErrorCode::invalid_config, "the session is a null pointer");
        committed = db::write_through(*database.borrow(session.handle), work);
    });
    if (committed && !ids.empty()) wake_process(state_->table.name(), state_->group);
    return ids;
}

void PublisherCore::push_streamed(
    std::size_t count, const Row& row, const PushOptions& options, const IdSink& sink) {
    const Rows rows{count, row, options, std::nullopt, &sink};
    static_cast<void>(state_->write(rows, [](auto& database, const auto& work) {
        db::retrying(database, [&] { return database.transact(work); });
    }));
    if (count > 0) wake();
}

void PublisherCore::wake() const {
    if (state_->process.is_current()) state_->waker()();
}

InsertText PublisherCore::insert_text(const PushOptions& options) const {
    state_->check(options);
    const auto shape = shape_of(options);
    const auto& dialect = sql::dialect_for(state_->open()->kind());
    InsertText text{dialect.plain(dialect.insert(state_->table, shape, 1).text), {}};
    for (const auto& column : sql::written_columns(state_->table, shape))
        text.columns.emplace_back(column.name);
    return text;
}

} // namespace rowq::detail
