// Drops duplicate jobs, and merges a burst of changes into one job.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>
#include <rowq/standard_table.hpp>

int main() {
    using namespace std::chrono_literals;
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker, {.name = "jobs"});

    rowq::Publisher<std::string> mail{broker, jobs, "mail"};
    const auto first = mail.push_unique("digest-ada", "ada", {.window = 24h});
    const auto again = mail.push_unique("digest-ada", "ada", {.window = 24h});
    support::expect(again.outcome == rowq::PushOutcome::duplicate, "one digest a day");
    support::expect(again.id == first.id, "the result names the existing job");

    rowq::Publisher<std::string> index{broker, jobs, "index"};
    const rowq::UniqueOptions debounce{
        .on_conflict = rowq::OnConflict::replace, .push = {.delay = 10s}};
    for (const char* text : {"H", "Hel", "Hello"}) index.push_unique("page-7", text, debounce);
    support::expect(
        support::sql("SELECT group_concat(payload) FROM jobs WHERE queue = 'index'") == "Hello",
        "only the last change is indexed");
}
