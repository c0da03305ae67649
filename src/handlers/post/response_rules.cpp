#include "handlers/post/response_rules.hpp"

#include "handlers/parsing.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <charconv>
#include <system_error>
#include <vector>

namespace rowq::handlers::post {

namespace {

constexpr std::size_t min_secret_part = 4, max_secret_part = 8;

std::set<std::string_view> parts_of_secrets(std::span<const std::string> secrets) {
    constexpr std::string_view alphanumeric =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    std::set<std::string_view> parts;
    for (std::string_view rest : secrets) {
        if (rest.size() >= min_secret_part) parts.insert(rest);
        while (!rest.empty()) {
            const auto run = rest.substr(0, rest.find_first_not_of(alphanumeric));
            const auto size = std::clamp(run.size(), min_secret_part, max_secret_part);
            for (std::size_t at = 0; at + size <= run.size(); ++at)
                parts.insert(run.substr(at, size));
            rest.remove_prefix(std::min(run.size() + 1, rest.size()));
        }
    }
    return parts;
}

} // namespace

std::optional<std::set<long>> parse_statuses(std::string_view list, long min, long max) {
    std::set<long> statuses;
    for (std::size_t start = 0; start <= list.size();) {
        auto entry = list.substr(start, list.find(',', start) - start);
        start += entry.size() + 1;
        while (entry.starts_with(' ')) entry.remove_prefix(1);
        if (entry.size() != 3) return std::nullopt;
        if (entry.ends_with("xx")) {
            for (long last = 0; last < 100; ++last) statuses.insert((entry[0] - '0') * 100L + last);
        } else if (const auto status = parse_number<long>(entry)) {
            statuses.insert(*status);
        } else {
            return std::nullopt;
        }
    }
    if (*statuses.begin() < min || *statuses.rbegin() > max) return std::nullopt;
    return statuses;
}

StatusClass classify_status(
    long status, const std::set<long>& successful, const std::set<long>& retried) {
    if (successful.contains(status)) return StatusClass::delivered;
    return status / 100 == 2 || retried.contains(status) ? StatusClass::try_again
                                                         : StatusClass::rejected;
}

std::string without_secrets(std::string_view text, std::span<const std::string> secrets) {
    std::vector<bool> hidden(text.size());
    const auto hide = [&](std::size_t at, std::size_t size) {
        std::fill_n(hidden.begin() + static_cast<std::ptrdiff_t>(at), size, true);
    };
    for (const auto part : parts_of_secrets(secrets)) {
        for (auto at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1))
            hide(at, part.size());
        for (auto size = min_secret_part; size < part.size(); ++size) {
            if (text.ends_with(part.substr(0, size))) hide(text.size() - size, size);
        }
    }
    std::string result;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (!hidden[at])
            result += text[at];
        else if (at == 0 || !hidden[at - 1])
            result += "[hidden]";
    }
    return result;
}

std::optional<std::chrono::seconds> parse_retry_after(
    const std::string& value, std::chrono::sys_seconds now) {
    using std::chrono::seconds;
    constexpr seconds min_delay{1}, max_delay{3'600};
    if (value.empty()) return std::nullopt;
    if (value.find_first_not_of("0123456789") == std::string::npos) {
        seconds::rep count = 0;
        const auto parsed = std::from_chars(value.data(), value.data() + value.size(), count);
        return parsed.ec == std::errc() ? std::clamp(seconds(count), min_delay, max_delay)
                                        : max_delay;
    }
    const auto date = curl_getdate(value.c_str(), nullptr);
    if (date == -1) return std::nullopt;
    return std::clamp(seconds(date) - now.time_since_epoch(), min_delay, max_delay);
}

} // namespace rowq::handlers::post
