// Checks that exceptions keep their type between a program and the shared library.
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>

#include <cstdlib>
#include <iostream>
#include <string>

namespace {

bool program_catches_library_error() {
    try {
        const rowq::Broker broker{"unknown://host"};
    } catch (const rowq::Error& error) {
        return !error.text().empty();
    }
    return false;
}

// The decoder is a template, so the program throws what the library must recognize.
bool library_recognizes_decode_error() {
    constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");
    rowq::TestDatabase database{"sqlite:"};
    database.run("CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT, payload TEXT)");
    database.run("INSERT INTO jobs (payload) VALUES ('not a number')");

    rowq::TestBroker broker{database};
    broker.subscribe(jobs, [](int) {}).on_decode_error(rowq::drop());
    broker.start();
    broker.wait_until_quiet();
    const auto calls = broker.calls();
    return calls.size() == 1 && calls.front().outcome == rowq::drop();
}

} // namespace

int main() {
    if (program_catches_library_error() && library_recognizes_decode_error()) return EXIT_SUCCESS;
    std::cerr << "an exception lost its type at the boundary of the shared library\n";
    return EXIT_FAILURE;
}
