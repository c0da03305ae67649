// Encodes statement parameters for libpq.
#pragma once

#include "core/storage/db/query.hpp"

#include <libpq-fe.h>

#include <deque>
#include <string_view>

namespace rowq::detail::db {

// The parameter arrays that libpq needs to execute one statement.
struct PgParameterArrays {
    const char* const* values;
    const int* lengths;
    const int* formats;
};

// Encodes the parameters of all calls of a run for libpq. Values are not copied, so they must stay
// alive until they are sent.
class PgParameters {
public:
    // Appends the parameters of one call. `types` are the types that the server inferred. Throws
    // `database` if the counts differ, or if a value to be sent as text contains a NUL byte.
    void add(const Parameters& values, const std::vector<Oid>& types);

    // Removes all parameters. Keeps the capacity for reuse unless it is large.
    void clear() noexcept;

    // Returns the arrays from index `first` on. They are valid until the next add().
    [[nodiscard]] PgParameterArrays from(std::size_t first) const noexcept {
        return {pointers_.data() + first, lengths_.data() + first, formats_.data() + first};
    }

private:
    void add_one(const Value& value, Oid type);
    void add_text(const char* text); // null means SQL NULL
    void add_stored_text(std::string text);
    void add_raw(std::string_view content);

    // Stores values that had to be converted. A deque keeps pointers to its elements valid.
    std::deque<std::string> texts_;
    std::vector<const char*> pointers_;
    std::vector<int> lengths_;
    std::vector<int> formats_;
};

} // namespace rowq::detail::db
