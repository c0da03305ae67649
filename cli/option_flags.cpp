#include "option_flags.hpp"

#include "global_options.hpp"
#include "handlers/parsing.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::cli {

namespace {

// CLI11 does not wrap descriptions, which start in column 30.
std::string flag_help(const Option& option) {
    constexpr std::size_t width = 70;
    auto text = option.help;
    if (option.type == Option::Type::texts) text += "; repeat the option for each";
    if (option.type == Option::Type::weights)
        text += ". Optional values KEY=N let a key start N jobs per turn";
    if (option.type == Option::Type::duration_range) text += ". Write MIN..MAX";
    text += ". Default: " + option.default_text;
    for (std::size_t line = 0; text.size() - line > width; ++line) {
        line = text.rfind(' ', line + width);
        text.at(line) = '\n';
    }
    return text;
}

// Splits each value at the last "=", because the key may contain one.
OptionValue parse_key_weights(const std::string& flag, const std::vector<std::string>& values) {
    std::map<std::string, std::int64_t> weights;
    for (const auto& given : values) {
        if (given.empty()) continue;
        const auto equals = given.rfind('=');
        const auto weight = equals == std::string::npos
                                ? std::nullopt
                                : handlers::parse_number<int>(given.substr(equals + 1));
        if (!weight || *weight < 1)
            throw UsageError(fmt::format("{} {}: write KEY=N, where N is at least 1", flag, given));
        if (!weights.emplace(given.substr(0, equals), *weight).second)
            throw UsageError(fmt::format("{} {}: this key already has a weight", flag, given));
    }
    return weights;
}

CLI::Option* add_option_flag(CLI::App& app, const Option& option, OptionValues& values) {
    auto flag = "--" + option.name;
    std::ranges::replace(flag, '_', '-');
    const auto store = [&option, &values, flag](const OptionValue& value) {
        try {
            option.check(flag, value);
        } catch (const Error& error) {
            throw UsageError(error.what());
        }
        values[option.name] = value;
    };
    const auto store_count = [store](const std::string& given) {
        const auto number = handlers::parse_number<std::int64_t>(given);
        store(number ? OptionValue(*number) : OptionValue(given));
    };
    using Texts = std::vector<std::string>;
    const auto store_weights = [store, flag](const Texts& given) {
        store(parse_key_weights(flag, given));
    };
    const auto as_text = [&] { return app.add_option_function<std::string>(flag, store); };
    using Type = Option::Type;
    switch (option.type) {
    case Type::flag: return app.add_flag_callback(flag, [store] { store(true); });
    case Type::count:
        return app.add_option_function<std::string>(flag, store_count)->type_name("INT");
    case Type::duration: return as_text()->type_name("DURATION");
    case Type::duration_range: return as_text()->type_name("RANGE");
    case Type::choice: return as_text()->check(CLI::IsMember(option.words));
    case Type::texts: return app.add_option_function<Texts>(flag, store)->allow_extra_args(false);
    case Type::weights: return app.add_option_function<Texts>(flag, store_weights)->expected(0, -1);
    case Type::text: break;
    }
    return as_text();
}

} // namespace

void add_option_flags(
    CLI::App& app, std::initializer_list<Option::Scope> scopes, OptionValues& values) {
    for (const auto& option : declared_options()) {
        if (std::ranges::count(scopes, option.scope) > 0)
            add_option_flag(app, option, values)
                ->description(flag_help(option))
                ->group(option.topic);
    }
}

} // namespace rowq::cli
