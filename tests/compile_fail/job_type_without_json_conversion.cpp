// expect: no codec for this type: define its JSON conversion
#include <rowq/rowq.hpp>

struct Email {
    std::string to;
};

void use(rowq::Broker& broker) {
    rowq::Publisher<Email>{broker, rowq::standard_table(), "emails"}.push({"ada"});
    broker.subscribe(rowq::standard_table(), "emails", [](const Email&) {});
}
