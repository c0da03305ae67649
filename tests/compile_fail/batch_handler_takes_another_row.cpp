// expect: in row mode a batch handler must take a span of the table's row type
#include <rowq/rowq.hpp>

#include <span>
#include <string>

struct Transfer {
    long long id = 0;
    long long cents = 0;
};

constexpr auto transfers = rowq::table<Transfer>("transfers").id("id", &Transfer::id);

void subscribe(rowq::Broker& broker) {
    broker.subscribe(transfers, [](std::span<const std::string>) {});
}
