// A handler sets a result, and the program that pushed the job waits for it.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <sstream>

using namespace std::chrono_literals;

// begin: result
void count_words(const std::string& text, const rowq::Delivery& delivery) {
    std::istringstream words{text};
    int count = 0;
    for (std::string word; words >> word;) ++count;
    delivery.set_result(count);
}
// end: result

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    // begin: result
    broker.subscribe(jobs, "texts", count_words);
    broker.start();

    rowq::Publisher<std::string> texts{broker, jobs, "texts"};
    const auto id = texts.push("to be or not", {.keep_result = 1h}).id;

    const auto result = rowq::WorkflowClient{broker, jobs}.result(id, 60s); // waits up to 60 s
    if (result.state == rowq::ResultState::done) std::cout << result.get<int>() << '\n'; // 4
    // end: result
    broker.stop();

    support::expect(result.get<int>() == 4, "the result is the number of words");
}
