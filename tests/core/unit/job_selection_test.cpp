// Processes share turns, limits and maintenance by what their subscriptions select.
#include "core/model/table/description.hpp"

#include <rowq/table.hpp>

#include <gtest/gtest.h>

#include <set>

namespace rowq::detail { namespace {

constexpr auto selected_tasks = rowq::table("tasks").id("id").queue("queue").kind("kind");

std::string selection_of(const Table<void>& table, std::vector<std::string> kinds = {}) {
    TableSpec described(Access::description(table));
    described.claim_kinds(std::move(kinds));
    return described.job_selection();
}

// Workers of two releases compare this text during an upgrade.
TEST(JobSelection, is_the_same_in_every_release) {
    const auto table =
        selected_tasks.status("state", {.pending = "new", .done = "sent"}).where("region = 'eu'");
    EXPECT_EQ(
        selection_of(table, {"mail"}),
        "queue 5:queue\nkind 4:kind\nstatus 5:state\npending 3:new\ndone 4:sent\n"
        "takes 9:kind mail\nfilter 5:queue\nwhere 13:region = 'eu'\n");
}

TEST(JobSelection, ignores_what_selects_no_job) {
    EXPECT_EQ(selection_of(selected_tasks, {"a", "b"}), selection_of(selected_tasks, {"b", "a"}));
    EXPECT_EQ(selection_of(selected_tasks), selection_of(selected_tasks.headers("headers")));
}

TEST(JobSelection, differs_if_the_jobs_do) {
    const std::vector all{
        selection_of(selected_tasks),
        selection_of(selected_tasks, {""}),
        selection_of(selected_tasks, {"a"}),
        selection_of(selected_tasks, {"a", "b"}),
        selection_of(selected_tasks.where("region = 'eu'")),
        selection_of(selected_tasks.processed_at("sent_at")),
        selection_of(selected_tasks.order(Ordering::queue)),
        selection_of(selected_tasks.status("state", {.pending = "new", .done = "sent"})),
        selection_of(selected_tasks.status("state", {.pending = "ready", .done = "sent"}))};
    EXPECT_EQ(std::set(all.begin(), all.end()).size(), all.size());
}

}} // namespace rowq::detail
