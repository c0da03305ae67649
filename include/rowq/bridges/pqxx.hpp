// Publishing in a libpqxx transaction: `publisher.push(transaction, job)`.
#pragma once

#include <rowq/detail/session_of.hpp>

#include <pqxx/largeobject>
#include <pqxx/subtransaction>
#include <pqxx/transaction>

#include <concepts>

/// Lets Publisher::push() take any libpqxx transaction except pqxx::nontransaction.
template <std::derived_from<pqxx::dbtransaction> Transaction>
struct rowq::detail::SessionOf<Transaction> {
    [[nodiscard]] static NativeSession of(pqxx::dbtransaction& transaction) {
        // libpqxx begins a subtransaction lazily, so force it to begin with an empty statement.
        if (dynamic_cast<pqxx::subtransaction*>(&transaction) != nullptr) transaction.exec("");
        // libpqxx exposes its raw connection only to subclasses of largeobject.
        struct LargeObject : pqxx::largeobject {
            using pqxx::largeobject::raw_connection;
        };
        return {"libpq", LargeObject::raw_connection(transaction)};
    }
};
