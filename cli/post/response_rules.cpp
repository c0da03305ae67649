#include "post/response_rules.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <charconv>
#include <system_error>

namespace rowq::cli::post {

StatusClass classify_status(long status) noexcept {
    if (status / 100 == 2) return StatusClass::delivered;
    if (status == 408 || status == 429 || status / 100 == 5) return StatusClass::try_again;
    return StatusClass::rejected;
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

} // namespace rowq::cli::post
