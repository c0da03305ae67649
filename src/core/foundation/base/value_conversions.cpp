#include "core/foundation/base/value_conversions.hpp"

#include <cmath>
#include <cstring>

namespace rowq::detail {

namespace {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using std::chrono::sys_days;

// The range of four-digit years. Timestamps are clamped to it when formatted, which keeps the text
// fixed-width and sortable.
constexpr Timestamp earliest = sys_days{std::chrono::year{0} / 1 / 1};
constexpr Timestamp latest = sys_days{std::chrono::year{10'000} / 1 / 1} - microseconds{1};

void put_digits(char* to, std::size_t width, std::int64_t number) {
    while (width > 0) {
        to[--width] = static_cast<char>('0' + number % 10);
        number /= 10;
    }
}

// A left-to-right text scanner. Each method returns whether it matched.
class Reader {
public:
    explicit Reader(std::string_view text) : rest_(text) {}

    [[nodiscard]] bool done() const noexcept { return rest_.empty(); }

    [[nodiscard]] bool take(char wanted) noexcept {
        if (rest_.empty() || rest_.front() != wanted) return false;
        rest_.remove_prefix(1);
        return true;
    }

    [[nodiscard]] bool digits(std::size_t count, int& number) noexcept {
        if (rest_.size() < count) return false;
        number = 0;
        for (std::size_t i = 0; i < count; ++i) {
            if (rest_[i] < '0' || rest_[i] > '9') return false;
            number = number * 10 + (rest_[i] - '0');
        }
        rest_.remove_prefix(count);
        return true;
    }

    // Reads fractional digits as microseconds, and drops those after the sixth.
    [[nodiscard]] bool fraction(int& micros) noexcept {
        micros = 0;
        std::size_t count = 0;
        for (int digit = 0; digits(1, digit); ++count) {
            if (count < 6) micros = micros * 10 + digit;
        }
        for (std::size_t i = count; i < 6; ++i) micros *= 10;
        return count > 0;
    }

private:
    std::string_view rest_;
};

bool read_date(Reader& reader, sys_days& date) {
    int year = 0;
    int month = 0;
    int day = 0;
    if (!reader.digits(4, year) || !reader.take('-') || !reader.digits(2, month) ||
        !reader.take('-') || !reader.digits(2, day))
        return false;
    const std::chrono::year_month_day ymd{
        std::chrono::year{year}, std::chrono::month{static_cast<unsigned>(month)},
        std::chrono::day{static_cast<unsigned>(day)}};
    if (!ymd.ok()) return false;
    date = ymd;
    return true;
}

bool read_time(Reader& reader, microseconds& time) {
    int hour = 0;
    int minute = 0;
    int second = 0;
    int micros = 0;
    if (!reader.digits(2, hour) || !reader.take(':') || !reader.digits(2, minute) ||
        !reader.take(':') || !reader.digits(2, second))
        return false;
    if (hour > 23 || minute > 59 || second > 59) return false;
    if (reader.take('.') && !reader.fraction(micros)) return false;
    time = hours{hour} + minutes{minute} + seconds{second} + microseconds{micros};
    return true;
}

bool read_offset(Reader& reader, minutes& offset) {
    offset = minutes{0};
    if (reader.done() || reader.take('Z')) return reader.done();
    const bool east = reader.take('+');
    if (!east && !reader.take('-')) return false;
    int hour = 0;
    int minute = 0;
    if (!reader.digits(2, hour)) return false;
    if ((reader.take(':') || !reader.done()) && !reader.digits(2, minute)) return false;
    if (hour > 23 || minute > 59) return false;
    offset = hours{hour} + minutes{minute};
    if (!east) offset = -offset;
    return reader.done();
}

// A normalized unsigned decimal: its digits without leading or trailing zeros, and the power of ten
// of the first digit. Different spellings of the same number compare equal.
struct Decimal {
    std::string digits;
    std::int64_t exponent = 0;
    bool operator==(const Decimal&) const = default;
};

Decimal decimal(std::string_view text) {
    if (!text.empty() && (text.front() == '-' || text.front() == '+')) text.remove_prefix(1);
    Decimal result;
    const std::size_t e = text.find_first_of("eE");
    std::int64_t exponent = 0;
    if (e != std::string_view::npos) {
        std::string_view power = text.substr(e + 1);
        if (!power.empty() && power.front() == '+') power.remove_prefix(1);
        std::from_chars(power.data(), power.data() + power.size(), exponent);
        text = text.substr(0, e);
    }
    const std::size_t point = std::min(text.find('.'), text.size());
    result.exponent = static_cast<std::int64_t>(point) - 1;
    bool leading = true;
    for (const char c : text) {
        if (c == '.') continue;
        if (leading && c == '0') {
            --result.exponent;
            continue;
        }
        leading = false;
        result.digits.push_back(c);
    }
    while (!result.digits.empty() && result.digits.back() == '0') result.digits.pop_back();
    // The number zero gets exponent 0. Its written exponent could overflow this sum.
    result.exponent = result.digits.empty() ? 0 : result.exponent + exponent;
    return result;
}

std::string shortest(double number) {
    std::array<char, 32> text{};
    const auto [end, error] = std::to_chars(text.data(), text.data() + text.size(), number);
    return {text.data(), end};
}

// Parses a double, but rejects text with more precision than the double preserves (15 to 17
// digits).
std::optional<double> exact_double(std::string_view text) {
    const std::optional<double> number = parse_number<double>(text);
    if (!number || !std::isfinite(*number)) return number;
    if (decimal(text) != decimal(shortest(*number))) return std::nullopt;
    return number;
}

// The range check uses 2^63, because a double cannot represent the largest int64 exactly.
std::optional<std::int64_t> exact_integer(double number) {
    constexpr double limit = 9'223'372'036'854'775'808.0;
    if (!(number >= -limit && number < limit) || std::trunc(number) != number) return std::nullopt;
    return static_cast<std::int64_t>(number);
}

} // namespace

TimestampText timestamp_text(Timestamp instant) {
    instant = std::clamp(instant, earliest, latest);
    const sys_days date = std::chrono::floor<days>(instant);
    const std::chrono::year_month_day ymd{date};
    const std::chrono::hh_mm_ss<microseconds> time{instant - date};
    constexpr std::string_view layout = "0000-00-00 00:00:00.000000";
    TimestampText text{};
    std::copy(layout.begin(), layout.end(), text.begin());
    put_digits(&text[0], 4, int{ymd.year()});
    put_digits(&text[5], 2, unsigned{ymd.month()});
    put_digits(&text[8], 2, unsigned{ymd.day()});
    put_digits(&text[11], 2, time.hours().count());
    put_digits(&text[14], 2, time.minutes().count());
    put_digits(&text[17], 2, time.seconds().count());
    put_digits(&text[20], 6, time.subseconds().count());
    return text;
}

// As in SQLite's own functions, a stored time may lack its seconds, or its whole time of day.
std::optional<Timestamp> as_timestamp(const Value& value) {
    if (const auto* instant = std::get_if<Timestamp>(&value)) return *instant;
    const auto* text = std::get_if<std::string>(&value);
    if (text == nullptr) return std::nullopt;
    constexpr std::size_t date = 10, minutes = 16;
    if (text->size() == date) return parse_timestamp(*text + " 00:00:00");
    if (text->size() >= minutes && (*text)[minutes] != ':')
        return parse_timestamp(std::string(*text).insert(minutes, ":00"));
    return parse_timestamp(*text);
}

std::optional<std::int64_t> as_integer(const Value& value) {
    if (const auto* number = std::get_if<std::int64_t>(&value)) return *number;
    if (const auto* number = std::get_if<double>(&value)) return exact_integer(*number);
    if (const auto* text = std::get_if<std::string>(&value))
        return parse_number<std::int64_t>(*text);
    if (const auto* flag = std::get_if<bool>(&value)) return *flag ? 1 : 0;
    return std::nullopt;
}

std::optional<bool> as_bool(const Value& value) {
    if (const auto* flag = std::get_if<bool>(&value)) return *flag;
    const auto* number = std::get_if<std::int64_t>(&value);
    if (number == nullptr || (*number != 0 && *number != 1)) return std::nullopt;
    return *number == 1;
}

std::optional<double> as_double(const Value& value) {
    if (const auto* number = std::get_if<double>(&value)) return *number;
    if (const auto* text = std::get_if<std::string>(&value)) return exact_double(*text);
    const auto* number = std::get_if<std::int64_t>(&value);
    if (number == nullptr) return std::nullopt;
    const auto nearest = static_cast<double>(*number);
    if (exact_integer(nearest) != *number) return std::nullopt;
    return nearest;
}

std::optional<Id> as_id(const Value& value) {
    if (const auto* number = std::get_if<std::int64_t>(&value)) return *number;
    const auto* text = std::get_if<std::string>(&value);
    return text != nullptr && is_text_id(*text) ? std::optional<Id>(*text) : std::nullopt;
}

bool is_text_id(std::string_view text) {
    return text.find('\0') == std::string_view::npos && is_utf8(text);
}

} // namespace rowq::detail

namespace rowq {

std::string format_timestamp(Timestamp instant) {
    const auto text = detail::timestamp_text(instant);
    return {text.data(), text.size()};
}

std::optional<Timestamp> parse_timestamp(std::string_view text) {
    detail::Reader reader{text};
    std::chrono::sys_days date;
    std::chrono::microseconds time{};
    std::chrono::minutes offset{};
    if (!detail::read_date(reader, date)) return std::nullopt;
    if (!reader.take(' ') && !reader.take('T')) return std::nullopt;
    if (!detail::read_time(reader, time) || !detail::read_offset(reader, offset))
        return std::nullopt;
    return Timestamp{date} + time - offset;
}

std::optional<std::string> as_text(const Value& value) {
    if (const auto* text = std::get_if<std::string>(&value)) return *text;
    if (const auto* number = std::get_if<std::int64_t>(&value)) return std::to_string(*number);
    if (const auto* number = std::get_if<double>(&value)) return detail::shortest(*number);
    if (const auto* flag = std::get_if<bool>(&value)) return *flag ? "true" : "false";
    if (const auto* instant = std::get_if<Timestamp>(&value)) return format_timestamp(*instant);
    const auto* bytes = std::get_if<Bytes>(&value);
    if (bytes == nullptr) return std::nullopt;
    return std::string(detail::as_chars(*bytes));
}

bool is_utf8(std::string_view text) {
    for (std::size_t i = 0; i < text.size();) {
        if (std::uint64_t word = 0;
            text.size() - i >= sizeof word) { // eight bytes of ASCII at once
            std::memcpy(&word, text.data() + i, sizeof word);
            if ((word & 0x8080'8080'8080'8080U) == 0) {
                i += sizeof word;
                continue;
            }
        }
        const auto byte = [&](std::size_t at) {
            return at < text.size() ? static_cast<unsigned char>(text[at]) : 0U;
        };
        const unsigned lead = byte(i);
        const std::size_t length = lead < 0x80   ? 1
                                   : lead < 0xc2 ? 0
                                   : lead < 0xe0 ? 2
                                   : lead < 0xf0 ? 3
                                   : lead < 0xf5 ? 4
                                                 : 0;
        if (length == 0) return false;
        for (std::size_t k = 1; k < length; ++k)
            if ((byte(i + k) & 0xc0U) != 0x80U) return false;
        const unsigned second = byte(i + 1);
        const bool overlong = (lead == 0xe0 && second < 0xa0) || (lead == 0xf0 && second < 0x90);
        const bool beyond = (lead == 0xed && second > 0x9f) || (lead == 0xf4 && second > 0x8f);
        if (overlong || beyond) return false;
        i += length;
    }
    return true;
}

} // namespace rowq
