// The JSON form of a preview, for `rowq adopt` and `rowq work --dry-run`.
#pragma once

#include <rowq/internal/adopt.hpp>

#include <nlohmann/json.hpp>

namespace rowq::cli {

[[nodiscard]] inline nlohmann::json preview_json(const TablePreview& preview) {
    const auto rows = [](const TablePreview::Rows& some) {
        return nlohmann::json{{"count", some.count}, {"samples", some.samples}};
    };
    return {{"now", rows(preview.now)},     {"later", rows(preview.later)},
            {"never", rows(preview.never)}, {"complete", preview.complete},
            {"ack", preview.ack},           {"retry", preview.retry},
            {"dead", preview.dead}};
}

} // namespace rowq::cli
