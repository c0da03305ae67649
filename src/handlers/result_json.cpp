#include "handlers/result_json.hpp"

#include "handlers/parsing.hpp"
#include "handlers/resident/message.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace rowq::handlers {

std::string result_as_json(const JobResult& result) {
    const auto id = to_string(result.id);
    auto text = fmt::format(
        R"({{"id":{},"state":"{}")", result.id.is_integer() ? id : quote_json(id),
        to_string(result.state));
    if (result.value) text += ',' + bytes_json_member("value", *result.value);
    if (!result.error.empty()) text += R"(,"error":)" + quote_json(result.error);
    if (result.ended_at)
        text += R"(,"ended_at":)" + quote_json(format_timestamp(*result.ended_at) + "Z");
    return text + '}';
}

std::string bytes_json_member(std::string_view name, std::string_view bytes) {
    if (is_utf8(bytes)) return fmt::format(R"("{}":{})", name, quote_json(bytes));
    return fmt::format(R"("{}_base64":"{}")", name, resident::to_base64(bytes));
}

std::string parents_json_member(const Delivery& delivery) {
    std::vector<std::string> parents;
    for (const auto& parent : Workflow(delivery).parents())
        parents.push_back(result_as_json(parent));
    return fmt::format(R"("parents":[{}])", fmt::join(parents, ","));
}

} // namespace rowq::handlers
