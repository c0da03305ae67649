// Tests validation and accessors of table descriptions.
#include "core/model/table/description.hpp"

#include <rowq/table.hpp>

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace rowq::test { namespace {

// Returns the error message, or "nothing" if `build` does not throw.
std::string refusal(const std::function<void()>& build) {
    try {
        build();
    } catch (const Error& error) {
        EXPECT_EQ(error.code(), ErrorCode::invalid_config);
        return error.what();
    }
    return "nothing";
}

struct Transfer {
    std::int64_t id = 0;
    std::int64_t cents = 0;
    std::string note;
};

auto jobs() { return rowq::table("jobs").id("id"); }

TEST(TableNames, are_one_part_or_schema_and_table) {
    const auto named = [](std::string_view name) {
        return refusal([&] { static_cast<void>(rowq::table(name)); });
    };
    for (const char* good : {"jobs", "app.jobs", "Two Words", "J\"obs", "äöü"})
        EXPECT_EQ(named(good), "nothing") << good;
    EXPECT_EQ(named(""), "a table needs a name");
    EXPECT_EQ(
        named("a.b.c"),
        "the name of a table has at most two parts: schema.table (table \"a.b.c\")");
    for (const char* bad : {".jobs", "app.", "."})
        EXPECT_EQ(
            named(bad),
            std::string("a part of the name of the table is empty (table \"") + bad + "\")");
    EXPECT_EQ(
        named("a..b"), "the name of a table has at most two parts: schema.table (table \"a..b\")");
    EXPECT_EQ(named(std::string(257, 'n')), "nothing");
    EXPECT_EQ(
        named(std::string(258, 'n')),
        "the name of the table is too long for any database (table \"" + std::string(64, 'n') +
            "\")");
    EXPECT_EQ(named({"jo\0bs", 5}), "a name cannot hold a zero byte (table \"jo\")");
}

TEST(ColumnNames, are_refused_where_no_database_takes_them) {
    const auto named = [](std::string_view name) {
        return refusal([&] { static_cast<void>(rowq::table("jobs").id(name)); });
    };
    EXPECT_EQ(named(""), "a column needs a name (table \"jobs\")");
    EXPECT_EQ(named(std::string(128, 'c')), "nothing");
    EXPECT_EQ(
        named(std::string(129, 'c')),
        "column \"" + std::string(64, 'c') +
            "\": the name of the column is too long for any database (table \"jobs\")");
    EXPECT_EQ(named({"i\0d", 3}), "a name cannot hold a zero byte (table \"jobs\")");
    EXPECT_EQ(named("a.b"), "nothing") << "columns have no parts";
}

TEST(Columns, reject_duplicate_names_and_roles) {
    EXPECT_EQ(
        refusal([] { static_cast<void>(jobs().queue("id")); }),
        "column \"id\": the column is named twice (table \"jobs\")");
    const std::string twice =
        "column \"b\": the role is given twice: another column has it (table \"jobs\")";
    EXPECT_EQ(refusal([] { static_cast<void>(jobs().queue("a").queue("b")); }), twice);
    EXPECT_EQ(refusal([] { static_cast<void>(jobs().priority("a").priority("b")); }), twice);
    EXPECT_EQ(refusal([] { static_cast<void>(jobs().due_at("a").due_at("b")); }), twice);
    EXPECT_EQ(refusal([] { static_cast<void>(jobs().attempt("a").attempt("b")); }), twice);
    EXPECT_EQ(
        refusal([] { static_cast<void>(jobs().locked_until("a").locked_until("b")); }), twice);
    EXPECT_EQ(
        refusal([] { static_cast<void>(jobs().processed_at("a").processed_at("b")); }), twice);
    EXPECT_EQ(refusal([] { static_cast<void>(jobs().headers("a").headers("b")); }), twice);
    EXPECT_EQ(refusal([] { static_cast<void>(jobs().payload("a").payload("b")); }), twice);
    EXPECT_EQ(
        refusal([] {
            static_cast<void>(rowq::table<Transfer>("jobs")
                                  .id("id", &Transfer::id)
                                  .column("cents", &Transfer::cents)
                                  .column("cents", &Transfer::note));
        }),
        "column \"cents\": the column is named twice (table \"jobs\")");
}

TEST(Columns, are_limited_to_48) {
    EXPECT_EQ(
        refusal([] {
            detail::Description description;
            detail::set_table(description, "jobs");
            for (int i = 0; i < 49; ++i)
                detail::add_column(description, detail::Role::data, std::to_string(i), false);
        }),
        "column \"48\": a table description holds at most 48 columns (table \"jobs\")");
}

TEST(ClaimStrategies, exclude_each_other) {
    const std::string one = "choose one claim strategy: locked_until or lock_key";
    EXPECT_EQ(
        refusal([] { static_cast<void>(jobs().locked_until("lease").lock_key("k")); }),
        one + " (table \"jobs\")");
    EXPECT_EQ(
        refusal([] { static_cast<void>(jobs().lock_key("k").locked_until("lease")); }),
        "column \"lease\": " + one + " (table \"jobs\")");
}

TEST(LockKeys, are_text_with_columns_in_braces) {
    const auto keyed = [](std::string_view key) {
        return refusal([&] { static_cast<void>(jobs().lock_key(key)); });
    };
    for (const char* good : {"k", "accounts-{account}", "{a}{b}", "{a} und {b}!"})
        EXPECT_EQ(keyed(good), "nothing") << good;
    EXPECT_EQ(keyed(""), "a lock key cannot be empty (table \"jobs\")");
    EXPECT_EQ(keyed(std::string(512, 'k')), "nothing");
    EXPECT_EQ(
        keyed(std::string(513, 'k')),
        "the text of a lock key holds at most 512 bytes (table \"jobs\")");
    EXPECT_EQ(keyed({"a\0b", 3}), "a lock key cannot hold a zero byte (table \"jobs\")");
    EXPECT_EQ(keyed("{a{b}}"), "the lock key opens a brace inside braces (table \"jobs\")");
    for (const char* bad : {"a}", "}", "{a}}"})
        EXPECT_EQ(keyed(bad), "the lock key closes a brace that is not open (table \"jobs\")");
    for (const char* bad : {"{}", "x{}y"})
        EXPECT_EQ(keyed(bad), "the lock key has braces without a column (table \"jobs\")");
    for (const char* bad : {"{", "a{b", "{a}{"})
        EXPECT_EQ(keyed(bad), "the lock key leaves a brace open (table \"jobs\")");
    EXPECT_EQ(
        refusal([] { static_cast<void>(jobs().lock_key("a").lock_key("b")); }),
        "the lock key is given twice (table \"jobs\")");
}

TEST(Descriptions, are_the_same_as_constants_and_at_run_time) {
    static constexpr auto constant = rowq::table("app.jobs")
                                         .id("id", generated)
                                         .queue("queue")
                                         .locked_until("lease")
                                         .payload("payload");
    const std::string names[] = {"app.jobs", "id", "queue", "lease", "payload"};
    const auto built = rowq::table(names[0])
                           .id(names[1], generated)
                           .queue(names[2])
                           .locked_until(names[3])
                           .payload(names[4]);
    const detail::TableSpec a(detail::Access::description(constant));
    const detail::TableSpec b(detail::Access::description(built));
    ASSERT_EQ(a.columns().size(), b.columns().size());
    for (std::size_t i = 0; i < a.columns().size(); ++i) {
        EXPECT_EQ(a.columns()[i].name, b.columns()[i].name);
        EXPECT_EQ(a.columns()[i].role, b.columns()[i].role);
        EXPECT_EQ(a.columns()[i].generated, b.columns()[i].generated);
    }
    EXPECT_EQ(a.name(), "app.jobs");
    EXPECT_EQ(a.schema(), "app");
    EXPECT_EQ(a.relation(), "jobs");
}

TEST(Descriptions, map_roles_to_columns) {
    using detail::Role;
    const detail::TableSpec table(detail::Access::description(jobs()
                                                                  .queue("queue", generated)
                                                                  .priority("weight")
                                                                  .due_at("due", generated)
                                                                  .attempt("tries", generated)
                                                                  .processed_at("done")
                                                                  .headers("meta")
                                                                  .payload("body")));
    EXPECT_EQ(table.schema(), "");
    EXPECT_EQ(table.relation(), "jobs");
    EXPECT_EQ(table.column(Role::id), "id");
    EXPECT_EQ(table.column(Role::queue), "queue");
    EXPECT_EQ(table.column(Role::priority), "weight");
    EXPECT_EQ(table.column(Role::due_at), "due");
    EXPECT_EQ(table.column(Role::attempt), "tries");
    EXPECT_EQ(table.column(Role::processed_at), "done");
    EXPECT_EQ(table.column(Role::headers), "meta");
    EXPECT_EQ(table.column(Role::payload), "body");
    EXPECT_FALSE(table.has(Role::locked_until));
    EXPECT_FALSE(table.find(Role::id)->generated);
    EXPECT_TRUE(table.find(Role::queue)->generated);
    EXPECT_FALSE(table.find(Role::priority)->generated);
    EXPECT_EQ(
        refusal([&] { static_cast<void>(table.column(Role::locked_until)); }),
        "no column has the role locked_until (table \"jobs\")");
}

TEST(Descriptions, determine_the_claim_strategy) {
    EXPECT_EQ(
        detail::TableSpec(detail::Access::description(jobs())).strategy(), ClaimStrategy::row_lock);
    EXPECT_EQ(
        detail::TableSpec(detail::Access::description(jobs().locked_until("l"))).strategy(),
        ClaimStrategy::lease);
    EXPECT_EQ(
        detail::TableSpec(detail::Access::description(jobs().lock_key("k"))).strategy(),
        ClaimStrategy::advisory);
}

TEST(Descriptions, name_roles_as_the_builder_does) {
    using detail::Role;
    const std::vector<std::string_view> names{
        "id",           "queue",         "priority", "due_at",        "attempt",    "locked_until",
        "processed_at", "partition_key", "headers",  "payload",       "status",     "locked_by",
        "failed_at",    "last_error",    "errors",   "created_at",    "unique_key", "unique_slot",
        "kind",         "started_at",    "order_by", "header_column", "data"};
    for (std::size_t i = 0; i < names.size(); ++i)
        EXPECT_EQ(to_string(static_cast<Role>(i)), names[i]);
    EXPECT_EQ(names.size(), static_cast<std::size_t>(Role::data) + 1);
}

TEST(Descriptions, cut_lock_keys_into_texts_and_columns) {
    const auto parts = [](std::string_view key) {
        const detail::TableSpec table(detail::Access::description(jobs().lock_key(key)));
        std::string text;
        for (const auto& part : table.lock_key())
            text += (part.is_column ? "<" : "[") + part.text + (part.is_column ? ">" : "]");
        return text;
    };
    EXPECT_EQ(parts("plain"), "[plain]");
    EXPECT_EQ(parts("accounts-{account}"), "[accounts-]<account>");
    EXPECT_EQ(parts("{a}{b c}"), "<a><b c>");
    EXPECT_EQ(parts("{a}-{b}!"), "<a>[-]<b>[!]");
}

TEST(Descriptions, give_a_rows_columns_in_their_order) {
    const auto table = rowq::table<Transfer>("transfers")
                           .id("id", &Transfer::id, generated)
                           .column("note", &Transfer::note)
                           .attempt("attempt")
                           .column("cents", &Transfer::cents);
    EXPECT_EQ(
        detail::TableSpec(detail::Access::description(table)).row_columns(),
        (std::vector<std::string>{"id", "note", "cents"}));
}

}} // namespace rowq::test
