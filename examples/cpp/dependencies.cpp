// A job that waits for two parents, and one that waits for a job group.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <algorithm>

using namespace std::chrono_literals;

// begin: after
void encode(const std::string& file, const rowq::Delivery& delivery) {
    delivery.set_result(file + ".enc");
}

void mux(const std::string& film, const rowq::Delivery& delivery) {
    std::string text = film + ':';
    for (const auto& parent : rowq::Workflow{delivery}.parents()) text += ' ' + parent.get();
    delivery.set_result(text);
}
// end: after

void count_words(const std::string& part, const rowq::Delivery& delivery) {
    delivery.set_result(std::ranges::count(part, ' ') + 1);
}

// begin: group
void add_up(const std::string& /*title*/, const rowq::Delivery& delivery) {
    int sum = 0;
    for (const auto& member : rowq::Workflow{delivery}.parents()) sum += member.get<int>();
    delivery.set_result(sum);
}
// end: group

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);

    // begin: after
    broker.subscribe(jobs, "encode", encode);
    broker.subscribe(jobs, "mux", mux);

    rowq::Publisher<std::string> tracks{broker, jobs, "encode"}, films{broker, jobs, "mux"};
    const auto audio = tracks.push("audio", {.keep_result = 1h}).id;
    const auto video = tracks.push("video", {.keep_result = 1h}).id;
    const auto film = films.push("film", {.keep_result = 1h, .after = {audio, video}}).id;
    // end: after

    // begin: group
    broker.subscribe(jobs, "parts", count_words);
    broker.subscribe(jobs, "totals", add_up);

    rowq::Publisher<std::string> parts{broker, jobs, "parts"}, totals{broker, jobs, "totals"};
    parts.push_many({"to be", "or not", "to be"}, {.job_group = "book"});
    const auto total = totals.push("Hamlet", {.keep_result = 1h, .after_job_group = "book"}).id;
    rowq::WorkflowClient{broker, jobs}.close_job_group("book");
    // end: group

    broker.start();
    const rowq::WorkflowClient client{broker, jobs};
    support::expect(
        client.result(film, 60s).get() == "film: audio.enc video.enc", "mux got both results");
    support::expect(client.result(total, 60s).get<int>() == 6, "the callback got all counts");
    broker.stop();
}
