// expect: this type declares no kind: add the public member
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

struct Email {
    int to = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to)

void push(const rowq::Publisher<>& publisher) { publisher.push(Email{}); }
