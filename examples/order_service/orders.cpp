#include "orders.hpp"

#include <rowq/bridges/pqxx.hpp>

#include <pqxx/pqxx>

#include <utility>

namespace shop {

Orders::Orders(std::string url, rowq::Publisher<> publisher)
    : url_(std::move(url)), publisher_(publisher) {
    pqxx::connection connection{url_};
    pqxx::work transaction{connection};
    transaction.exec(R"(
        CREATE TABLE IF NOT EXISTS stock (item text PRIMARY KEY, available integer NOT NULL);
        CREATE TABLE IF NOT EXISTS orders (
            id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
            customer text NOT NULL,
            item text NOT NULL REFERENCES stock DEFERRABLE INITIALLY DEFERRED,
            status text NOT NULL DEFAULT 'placed'))");
    transaction.commit();
}

void Orders::add_stock(const std::string& item, int count) const {
    pqxx::connection connection{url_};
    pqxx::work transaction{connection};
    transaction.exec(
        "INSERT INTO stock VALUES (" + transaction.quote(item) + ", " + transaction.quote(count) +
        ") ON CONFLICT (item) DO UPDATE SET available = stock.available + excluded.available");
    transaction.commit();
}

std::int64_t Orders::place(const std::string& customer, const std::string& item) const {
    pqxx::connection connection{url_};
    pqxx::work transaction{connection};
    const auto inserted = transaction.exec(
        "INSERT INTO orders (customer, item) VALUES (" + transaction.quote(customer) + ", " +
        transaction.quote(item) + ") RETURNING id");
    const auto order = inserted[0][0].as<std::int64_t>();
    publisher_.push(transaction, FulfilOrder{order, customer, item});
    transaction.commit();
    return order;
}

std::optional<std::string> Orders::status(std::int64_t order) const {
    pqxx::connection connection{url_};
    pqxx::read_transaction transaction{connection};
    const auto found =
        transaction.exec("SELECT status FROM orders WHERE id = " + transaction.quote(order));
    if (found.empty()) return std::nullopt;
    return found[0][0].as<std::string>();
}

} // namespace shop
