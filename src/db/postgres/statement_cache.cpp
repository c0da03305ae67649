// Prepares, describes and deallocates the statements of one PostgreSQL connection.
#include "db/postgres/statement_cache.hpp"

#include "db/postgres/result_decoding.hpp"
#include "db/postgres/type_oids.hpp"

#include <fmt/format.h>

#include <random>

namespace rowq::detail::db {

namespace {

// True if an integer is too large for the type that its parameter was prepared with. The column may
// have been widened since.
bool exceeds_prepared_types(std::span<const Value> values, const std::vector<Oid>& types) {
    for (std::size_t i = 0; i < std::min(values.size(), types.size()); ++i) {
        const auto* number = std::get_if<std::int64_t>(&values[i]);
        if (number == nullptr) continue;
        if (types[i] == pg::int2 && !std::in_range<std::int16_t>(*number)) return true;
        if (types[i] == pg::int4 && !std::in_range<std::int32_t>(*number)) return true;
    }
    return false;
}

} // namespace

PgStatementCache::PgStatementCache(const PgShared& shared) : shared_(shared) {
    std::random_device random;
    prefix_ = fmt::format("rowq_{:08x}{:08x}_", random(), random());
}

void PgStatementCache::require(const Query& query, std::span<const Value> values) {
    const auto* prepared = find(query);
    if (prepared != nullptr && !exceeds_prepared_types(values, prepared->parameters)) return;
    if (std::ranges::any_of(missing_, [&](const auto& one) { return *one.first == query; })) return;
    missing_.emplace_back(
        &query, shared_.pools_transactions() ? "" : prefix_ + std::to_string(++last_number_));
}

void PgStatementCache::send_deallocations(PgPipeline& pipeline) {
    if (deallocate_all_) pipeline.execute("DEALLOCATE ALL");
    for (const auto& evicted : cache_.make_room(missing_.size())) {
        if (!evicted.name.empty()) pipeline.execute(("DEALLOCATE " + evicted.name).c_str());
    }
}

void PgStatementCache::send_prepares(PgPipeline& pipeline) {
    for (const auto& [query, name] : missing_) {
        pipeline.prepare(name, shared_.rewrite(query->text()));
        pipeline.describe(name);
    }
}

void PgStatementCache::store(std::span<const PgResult> results) {
    deallocate_all_ = false;
    for (std::size_t i = 0; i < missing_.size(); ++i) {
        const PGresult& description = *results[2 * i + 1];
        bool binary = true;
        for (int column = 0; column < PQnfields(&description); ++column)
            binary = binary && reads_binary(PQftype(&description, column));
        cache_.add(*missing_[i].first, {missing_[i].second, parameter_types(description), binary});
    }
}

} // namespace rowq::detail::db
