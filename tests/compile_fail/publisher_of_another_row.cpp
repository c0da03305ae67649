// expect: a publisher for a row-mode table must use its row type
#include <rowq/rowq.hpp>

#include <string>

struct Transfer {
    long long id = 0;
    long long cents = 0;
};

constexpr auto transfers = rowq::table<Transfer>("transfers").id("id", &Transfer::id);

void publish(rowq::Broker& broker) { rowq::Publisher<std::string> publisher{broker, transfers}; }
