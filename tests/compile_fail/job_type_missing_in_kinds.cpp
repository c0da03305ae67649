// expect: this type declares no kind: add the public member
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

void add(rowq::Kinds& kinds) {
    kinds.add([](const std::string&) {});
}
