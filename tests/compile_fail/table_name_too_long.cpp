// expect: the name of the table is too long for any database
#include <rowq/rowq.hpp>

#include <array>

constexpr auto name = [] {
    std::array<char, 258> text{};
    text.fill('n');
    return text;
}();
constexpr auto jobs = rowq::table({name.data(), name.size()}).id("id");
