// expect: a row member must be bool, an integer, a floating point number, std::string
#include <rowq/rowq.hpp>

struct Transfer {
    long long id = 0;
    const char* note = nullptr;
};

constexpr auto transfers =
    rowq::table<Transfer>("transfers").id("id", &Transfer::id).column("note", &Transfer::note);

void subscribe(rowq::Broker& broker) {
    broker.subscribe(transfers, [](const Transfer&) {});
}
