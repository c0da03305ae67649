// expect: the text of a lock key holds at most 512 bytes
#include <rowq/rowq.hpp>

#include <array>

constexpr auto key = [] {
    std::array<char, 513> text{};
    text.fill('k');
    return text;
}();
constexpr auto jobs = rowq::table("jobs").id("id").lock_key({key.data(), key.size()});
