// expect: a handler must return void or a rowq::Outcome ... delivery.set_result(value)
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <string>

void subscribe(rowq::Kinds& kinds) {
    kinds.add("email", [](const std::string&) { return -1; });
}
