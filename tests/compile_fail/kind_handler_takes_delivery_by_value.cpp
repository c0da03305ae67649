// expect: a handler must not take rowq::Delivery by value ... const rowq::Delivery& ... rowq::Delivery&&
#include <rowq/rowq.hpp>

#include <string>

void add(rowq::Kinds& kinds) {
    kinds.add("email", [](const std::string&, rowq::Delivery) {});
}
