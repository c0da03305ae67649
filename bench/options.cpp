// Parses benchmark options, given as `--name value` pairs.
#include "options.hpp"

#include <algorithm>
#include <cstdlib>
#include <sstream>

namespace rowq::bench {

namespace {

std::vector<std::size_t> numbers_in(std::string list) {
    std::vector<std::size_t> numbers;
    std::ranges::replace(list, ',', ' ');
    std::istringstream words(list);
    for (std::size_t number = 0; words >> number;) numbers.push_back(number);
    return numbers;
}

} // namespace

std::optional<Options> read_options(const std::vector<std::string>& words, Options options) {
    for (std::size_t i = 0; i < words.size(); i += 2) {
        if (i + 1 == words.size()) return std::nullopt;
        const std::string& value = words[i + 1];
        if (words[i] == "--only")
            options.only = value;
        else if (words[i] == "--workers")
            options.workers = numbers_in(value);
        else if (words[i] == "--rows")
            options.rows = std::atoll(value.c_str());
        else if (words[i] == "--rounds")
            options.rounds = std::atoi(value.c_str());
        else if (words[i] == "--plot")
            options.plot = value;
        else
            return std::nullopt;
    }
    if (options.workers.empty() || std::ranges::count(options.workers, 0U) > 0 ||
        options.rounds < 1)
        return std::nullopt;
    return options;
}

} // namespace rowq::bench
