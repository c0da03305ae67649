// Shared by the fuzz targets. Each NAME_fuzzer.cpp defines fuzz() and has a corpus in corpus/NAME.
#pragma once

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string_view>

namespace rowq::test {

// Checks one input. An exception that escapes is a failure.
void fuzz(std::string_view input);

inline void require(bool holds, const char* property) {
    if (holds) return;
    std::fprintf(stderr, "property violated: %s\n", property);
    std::abort();
}

// Reinterprets the first bytes of the input, padded with zeros.
template <class Number>
[[nodiscard]] Number number_from(std::string_view input) {
    Number number{};
    if (!input.empty()) std::memcpy(&number, input.data(), std::min(input.size(), sizeof number));
    return number;
}

} // namespace rowq::test
