// Drops duplicate jobs, and merges a burst of changes into one job.
#include "support/example_db.hpp"

#include <rowq/control.hpp>
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .queue("queue")
                          .retry_after("retry_after")
                          .payload("payload");

int main() {
    using namespace std::chrono_literals;
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT, queue TEXT NOT NULL,"
                 " retry_after TEXT NOT NULL, payload TEXT NOT NULL)");
    rowq::Broker broker{support::url};
    rowq::migrate(broker); // the keys are stored in a control table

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
