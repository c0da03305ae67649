#include "core/storage/db/known_passwords.hpp"

#include "core/foundation/base/colour_codes.hpp"
#include "core/storage/db/fork.hpp"
#include "core/storage/db/url.hpp"

#include <rowq/internal/database.hpp>

#include <algorithm>
#include <cctype>
#include <memory>
#include <mutex>
#include <vector>

namespace rowq::detail::db { namespace {

struct KnownPasswords {
    using List = std::vector<std::string>;

    std::mutex mutex;
    std::shared_ptr<const List> list = std::make_shared<List>(); // the latest first
};

// Returns how many bytes at the start of `text` spell the password, or 0. Any byte may be percent-encoded, and a log
// breaks the line where a handler has written it in two parts.
std::size_t spelling_size(std::string_view text, std::string_view password) {
    std::size_t at = 0;
    for (const char wanted : password) {
        if (at > 0 && wanted != '\n' && text.substr(at).starts_with('\n')) ++at;
        if (at == text.size()) return 0;
        if (text[at] == '%' && percent_decoded(text.substr(at, 3)) == std::string_view(&wanted, 1))
            at += 3;
        else if (text[at] == wanted || (text[at] == '+' && wanted == ' '))
            ++at;
        else
            return 0;
    }
    return at;
}

// Whether what stands between these texts is the password of a URL, or the value of a setting for one.
bool is_place_of_password(std::string_view before, std::string_view after) {
    if (before.ends_with(':') && after.starts_with('@')) return true;
    if (before.ends_with('\'') || before.ends_with('"')) before.remove_suffix(1);
    constexpr std::string_view setting = "password=";
    const auto lower = [](unsigned char c) { return std::tolower(c); };
    const auto name = before.substr(before.size() - std::min(before.size(), setting.size()));
    return std::ranges::equal(name, setting, {}, lower, lower) &&
           (after.empty() || std::isalnum(static_cast<unsigned char>(after.front())) == 0);
}

// A short password may be an ordinary word. This counts characters, not bytes.
bool is_short_password(std::string_view password) {
    const auto starts_character = [](unsigned char byte) { return (byte & 0xC0U) != 0x80U; };
    return std::ranges::count_if(password, starts_character) < 12;
}

std::size_t password_size_at(std::string_view text, std::size_t at, std::string_view password) {
    const auto size = spelling_size(text.substr(at), password);
    const bool is_password =
        size > 0 && (!is_short_password(password) ||
                     is_place_of_password(text.substr(0, at), text.substr(at + size)));
    return is_password ? size : 0;
}

}} // namespace rowq::detail::db

void rowq::detail::db::remember_password(std::string_view password) {
    constexpr std::size_t max_passwords = 64;
    if (password.empty()) return;
    auto& known = process_local<KnownPasswords>();
    const std::lock_guard lock(known.mutex);
    auto list = std::make_shared<KnownPasswords::List>(1, std::string(password));
    for (const auto& older : *known.list) {
        if (older != password && list->size() < max_passwords) list->push_back(older);
    }
    known.list = std::move(list);
}

std::string rowq::mask_passwords(std::string_view text) {
    using namespace detail::db;
    if (text.empty()) return {};
    const auto plain =
        detail::without_colours(text); // they could hide a password until it is stored
    text = plain;
    auto& known = process_local<KnownPasswords>();
    std::unique_lock lock(known.mutex);
    const auto passwords = known.list;
    lock.unlock();
    std::string starts = "%+";
    for (const auto& password : *passwords) starts += password.front();

    std::string masked;
    std::size_t copied = 0;
    for (auto at = text.find_first_of(starts); at != std::string_view::npos;) {
        std::size_t size = 0; // of the longest, since one password may start with another
        for (const auto& password : *passwords)
            size = std::max(size, password_size_at(text, at, password));
        if (size > 0) {
            masked.append(text.substr(copied, at - copied)).append("***");
            copied = at + size;
        }
        at = text.find_first_of(starts, at + std::max<std::size_t>(size, 1));
    }
    return masked.append(text.substr(copied));
}
