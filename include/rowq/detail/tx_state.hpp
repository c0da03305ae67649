// The interface behind a Tx: the open transaction of one delivery.
#pragma once

#include <rowq/value.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail {

struct Answer {
    std::size_t columns = 0;
    std::int64_t affected = 0;
    std::vector<Value> values; // in row-major order
};

// A native connection handle and the name of its client library.
struct NativeSession {
    std::string_view library;
    void* handle = nullptr;
};

class TxState {
public:
    virtual ~TxState() = default;

    [[nodiscard]] virtual Answer run(std::string sql, std::vector<Value> parameters) = 0;
    [[nodiscard]] virtual NativeSession native() = 0;
};

} // namespace rowq::detail
