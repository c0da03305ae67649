// The results of jobs as the JSON that commands and endpoints receive.
#pragma once

#include <rowq/workflow.hpp>

#include <string>
#include <string_view>

namespace rowq::handlers {

[[nodiscard]] std::string result_as_json(const JobResult& result);

// Returns `"NAME":"TEXT"`, or `"NAME_base64":".."` if the bytes are not UTF-8.
[[nodiscard]] std::string bytes_json_member(std::string_view name, std::string_view bytes);
// Returns `"parents":[..]`. Throws like Workflow::parents().
[[nodiscard]] std::string parents_json_member(const Delivery& delivery);

} // namespace rowq::handlers
