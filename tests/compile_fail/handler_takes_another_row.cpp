// expect: in row mode a handler must take the table's row type
#include <rowq/rowq.hpp>

#include <string>

struct Transfer {
    long long id = 0;
    long long cents = 0;
};

constexpr auto transfers = rowq::table<Transfer>("transfers").id("id", &Transfer::id);

void subscribe(rowq::Broker& broker) {
    broker.subscribe(transfers, [](const std::string&) {});
}
