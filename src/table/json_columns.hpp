// The columns that a subscription delivers as JSON.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rowq::detail {

// What a column's values mean, where the type of a driver's Value does not show it.
enum class ValueKind : std::uint8_t {
    plain,
    json,
    number,
    float32,
    boolean,
    time,
    date,
    uuid_bytes
};

struct JsonColumn {
    std::string name;
    ValueKind kind = ValueKind::plain;
    bool is_job_data = true; // false if claims or settlements may change it
};

struct JsonColumns {
    std::vector<JsonColumn> headers;
    std::vector<JsonColumn> row; // empty without row_json
};

} // namespace rowq::detail
