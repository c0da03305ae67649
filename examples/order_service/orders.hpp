// The service's own tables.
#pragma once

#include "jobs.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace shop {

// Each call blocks, and opens a connection of its own. A larger service would keep a pool. Thread safe.
class Orders {
public:
    // Creates the tables, unless they exist.
    Orders(std::string url, rowq::Publisher<> publisher);

    void add_stock(const std::string& item, int count) const;
    // Stores an order and its job, both or neither. Throws pqxx::foreign_key_violation for an unknown item.
    [[nodiscard]] std::int64_t place(const std::string& customer, const std::string& item) const;
    [[nodiscard]] std::optional<std::string> status(std::int64_t order) const;

private:
    std::string url_;
    rowq::Publisher<> publisher_;
};

} // namespace shop
