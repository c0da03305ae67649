// Parses benchmark options, given as `--name value` pairs.
#include "harness/options.hpp"

#include <algorithm>
#include <cstdlib>
#include <sstream>

namespace rowq::bench {

namespace {

std::vector<std::size_t> numbers_in(std::string list) {
    std::vector<std::size_t> numbers;
    std::ranges::replace(list, ',', ' ');
    std::istringstream stream(list);
    for (std::size_t number = 0; stream >> number;) numbers.push_back(number);
    return numbers;
}

} // namespace

std::optional<Options> read_options(const std::vector<std::string>& arguments, Options options) {
    for (std::size_t i = 0; i < arguments.size(); i += 2) {
        if (i + 1 == arguments.size()) return std::nullopt;
        const std::string& value = arguments[i + 1];
        if (arguments[i] == "--only")
            options.only = value;
        else if (arguments[i] == "--workers")
            options.workers = numbers_in(value);
        else if (arguments[i] == "--rows")
            options.rows = std::atoll(value.c_str());
        else if (arguments[i] == "--rounds")
            options.rounds = std::atoi(value.c_str());
        else if (arguments[i] == "--seconds")
            options.duration = std::chrono::duration<double>(std::atof(value.c_str()));
        else if (arguments[i] == "--compare" && (value == "headline" || value == "all"))
            options.headline_only = value == "headline";
        else if (arguments[i] == "--plot")
            options.plot = value;
        else
            return std::nullopt;
    }
    if (options.workers.empty() || std::ranges::count(options.workers, 0U) > 0 ||
        options.rounds < 1 || options.duration.count() <= 0)
        return std::nullopt;
    return options;
}

} // namespace rowq::bench
