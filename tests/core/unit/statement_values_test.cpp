// Tests parameter binding. A missing value is an error rather than NULL, as is an unknown database
// kind.
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/dialect.hpp"

#include <rowq/error.hpp>

#include <gtest/gtest.h>

namespace rowq::detail { namespace {

TEST(StatementValues, insert_parameters_require_a_row) {
    using sql::Parameter;
    for (const auto parameter :
         {Parameter::priority, Parameter::attempt, Parameter::headers, Parameter::payload,
          Parameter::data}) {
        const sql::Statement statement("SELECT $1", {parameter}, {});
        EXPECT_THROW(static_cast<void>(query::bind(statement, {})), Error);
    }
}

TEST(StatementValues, of_a_new_row_are_taken_in_their_order) {
    using sql::Parameter;
    const sql::Statement insert(
        "", {Parameter::id, Parameter::queue, Parameter::attempt, Parameter::data}, {});
    std::vector<Value> values{std::int64_t{7}, "cents"};
    const query::NewRow row{.values = values};
    query::Inputs inputs;
    inputs.queue = "mail";
    inputs.row = &row;
    const std::vector<Value> expected{std::int64_t{7}, "mail", std::int64_t{1}, "cents"};
    const auto call = query::bind(insert, inputs);
    EXPECT_EQ(std::vector<Value>(call.parameters.begin(), call.parameters.end()), expected);

    const sql::Statement greedy("", {Parameter::data, Parameter::data, Parameter::data}, {});
    EXPECT_THROW(static_cast<void>(query::bind(greedy, inputs)), Error);
}

TEST(StatementValues, keep_their_order_however_many_they_are) {
    db::Parameters parameters;
    std::vector<Value> expected;
    for (std::int64_t i = 0; i < 20; ++i) {
        EXPECT_EQ(std::vector<Value>(parameters.begin(), parameters.end()), expected);
        parameters.push_back(i);
        expected.emplace_back(i);
    }
    const db::Parameters moved = std::move(parameters);
    EXPECT_EQ(std::vector<Value>(moved.begin(), moved.end()), expected);
}

TEST(StatementValues, are_written_as_each_database_reads_lists) {
    const auto& postgres = sql::dialect_for(db::Kind::postgres);
    const auto& sqlite = sql::dialect_for(db::Kind::sqlite);
    const std::vector<Id> ids{std::int64_t{7}, "a\"b"};
    EXPECT_EQ(postgres.list_of(ids), R"({7,"a\"b"})");
    EXPECT_EQ(sqlite.list_of(ids), R"([7,"a\"b"])");
    const std::vector<Timestamp> tokens{Timestamp{}};
    EXPECT_EQ(postgres.list_of(ids, tokens, {}), R"({"1970-01-01 00:00:00.000000Z"})");
    EXPECT_EQ(sqlite.list_of(ids, tokens, {}), R"(["1970-01-01 00:00:00.000000"])");
}

TEST(StatementValues, are_refused_for_a_database_that_is_not_known) {
    EXPECT_THROW(static_cast<void>(sql::dialect_for(static_cast<db::Kind>(99))), Error);
}

}} // namespace rowq::detail
