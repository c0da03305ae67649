// Publishing in a libpqxx transaction, `publisher.push(transaction, job)`, and steps that commit on a libpqxx
// connection, `flow.step("debit", connection, [](pqxx::work& transaction) { .. })`.
#pragma once

#include <rowq/error.hpp>
#include <rowq/session.hpp>
#include <rowq/step.hpp>

#include <pqxx/connection>
#include <pqxx/except>
#include <pqxx/largeobject>
#include <pqxx/nontransaction>
#include <pqxx/subtransaction>
#include <pqxx/transaction>

#include <concepts>
#include <optional>
#include <string>

/// Converts any libpqxx transaction except pqxx::nontransaction to a Session. Throws
/// `invalid_config` if the transaction has ended.
/// @provisional
template <std::derived_from<pqxx::dbtransaction> Transaction>
struct rowq::detail::SessionOf<Transaction> {
    [[nodiscard]] static NativeSession of(pqxx::dbtransaction& transaction) {
        // Only a statement shows whether libpqxx has ended the transaction, because its connection
        // may be in another by now. The statement also begins a subtransaction, which is lazy.
        try {
            transaction.exec("");
        } catch (const pqxx::usage_error& error) {
            throw Error(
                ErrorCode::invalid_config,
                "the libpqxx transaction has ended or is busy, so nothing was written: pass one "
                "that is open. For a job that must survive a rollback, call push(job) without a "
                "transaction. libpqxx says: " +
                    std::string(error.what()));
        } catch (const pqxx::failure& error) {
            throw Error(
                ErrorCode::database,
                "the libpqxx transaction has failed: " + std::string(error.what()),
                {.retryable = true, .connection_lost = true});
        }
        // libpqxx exposes its raw connection only to subclasses of largeobject.
        struct LargeObject : pqxx::largeobject {
            using pqxx::largeobject::raw_connection;
        };
        return {"libpq", LargeObject::raw_connection(transaction)};
    }
};

/// Lets Workflow::step() take a pqxx::connection.
/// @provisional
template <>
struct rowq::detail::workflow::StepConnectionOf<pqxx::connection> final : StepConnection {
    explicit StepConnectionOf(pqxx::connection& connection) : connection_(connection) {}

    [[nodiscard]] pqxx::work& transaction() { return work_.value(); }

    // libpqxx allows one transaction object per connection. This one sends no statement.
    [[nodiscard]] bool in_transaction() override try {
        const pqxx::nontransaction probe(connection_);
        return false;
    } catch (const pqxx::usage_error&) {
        return true;
    }
    bool execute(const std::string& sql) override { return !transaction().exec(sql).empty(); }
    void begin() override { work_.emplace(connection_); }
    void commit() override { transaction().commit(); }
    void rollback() override { work_.reset(); }

private:
    pqxx::connection& connection_;
    std::optional<pqxx::work> work_;
};
