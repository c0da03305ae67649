// rowq's exception type and its error codes.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/value.hpp>

#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace rowq {

/// The category of an Error.
enum class ErrorCode {
    connect,             ///< cannot connect: bad URL or password, refused, or timed out
    schema,              ///< a table, column or type is not as described
    invalid_config,      ///< a table description or option is invalid
    missing_driver,      ///< this build has no driver for the database
    server_too_old,      ///< the message names the actual and the required version
    already_subscribed,  ///< a second subscription for the same queue in one broker
    database,            ///< the database refused or failed a statement
    lease_lost,          ///< the lease was taken over or released; nothing was changed
    lock_lost,           ///< the row or advisory lock was lost; nothing was changed
    batch_rolled_back,   ///< a batch was rolled back as a whole; nothing was changed
    transaction_escaped, ///< a Tx was moved from, or kept beyond its handler
    listen,              ///< the LISTEN connection cannot receive notifications
    publish,             ///< the database rejected a push; no job was written
    header,              ///< the headers are not a JSON object
    no_route,            ///< no route matches the name; see Routes
    closed,              ///< the broker is stopped or destroyed, or has already started
    not_found,           ///< there is no such unfinished job, job group, result or schedule
};

/// Returns the enumerator's name, such as "lease_lost".
[[nodiscard]] ROWQ_API std::string_view to_string(ErrorCode code) noexcept;

/// A database-independent classification of why a statement failed.
enum class ErrorCause {
    other, ///< any other cause, or not a database error
    /// Deadlock or serialization failure; the transaction was rolled back. rowq retries its own
    /// statements before it reports this.
    conflict,
    lock_not_available,   ///< timed out waiting for another session's lock
    duplicate,            ///< the key, table or column already exists
    permission_denied,    ///< the database user lacks a privilege
    timeout,              ///< the broker's `statement_timeout` expired
    read_only,            ///< the server accepts no writes, as during a failover; rowq reconnects
    file_not_found,       ///< the SQLite database file does not exist
    missing_value,        ///< a NOT NULL column was given no value
    too_many_connections, ///< the server, database or user is at its connection limit
    replication,          ///< a publication would include a new table; see MigrateOptions
    stalled_commits,      ///< earlier commits have not ended, so rowq has not started this write
};

/// The exception that rowq throws. Cheap to copy and safe to read from any thread.
///
/// what() is one line that says what failed, where, and what to do. It never contains payloads or
/// passwords.
class ROWQ_API Error : public std::runtime_error {
public:
    /// The context of an error. Unknown fields are empty.
    struct Details {
        std::string subscription = {}; ///< the queue name, or the table name if there is none
        std::string table = {};        ///< as written in the table description
        std::optional<Id> job_id = {}; ///< the id of the job being settled
        /// The five-character SQLSTATE, or SQLite's numeric result code.
        std::string sqlstate = {};
        std::string server_text = {};         ///< the server's original message
        bool retryable = false;               ///< the same statement may succeed if sent again
        bool connection_lost = false;         ///< see Error::connection_lost()
        bool outcome_unknown = false;         ///< see Error::outcome_unknown()
        ErrorCause cause = ErrorCause::other; ///< see Error::cause()
        unsigned error_number = 0;            ///< the error number of MySQL or MariaDB
        bool row_moved = false; ///< a `conflict` with a row that has moved to another partition
    };

    /// Creates an error without context.
    /// @param text A one-line message. what() adds the table, subscription, job and server message.
    Error(ErrorCode code, std::string_view text);
    /// Creates an error with context.
    Error(ErrorCode code, std::string_view text, Details details);

    /// Returns the message with its context. It stays valid while this error or a copy of it lives.
    [[nodiscard]] const char* what() const noexcept override {
        return what_ ? what_->c_str() : ""; // null after a move
    }

    /// Returns the error's category.
    [[nodiscard]] ErrorCode code() const noexcept { return code_; }
    /// Returns the queue name, or the table name if there is none. Empty if unknown.
    [[nodiscard]] const std::string& subscription() const noexcept {
        return details_->subscription;
    }
    /// Returns the table name as written in its description. Empty if unknown.
    [[nodiscard]] const std::string& table() const noexcept { return details_->table; }
    /// Returns the id of the affected job, if known.
    [[nodiscard]] const std::optional<Id>& job_id() const noexcept { return details_->job_id; }
    /// Returns the SQLSTATE or SQLite's result code. Empty if the database reported none.
    [[nodiscard]] const std::string& sqlstate() const noexcept { return details_->sqlstate; }
    /// Returns the server's original message, if any.
    [[nodiscard]] const std::string& server_text() const noexcept { return details_->server_text; }

    /// Returns the database-independent cause.
    [[nodiscard]] ErrorCause cause() const noexcept { return details_->cause; }

    /// True if a retry may succeed, as after a serialization failure, deadlock, lock timeout,
    /// exhausted pool, full disk or server outage.
    [[nodiscard]] bool retryable() const noexcept { return details_->retryable; }

    /// True if the connection was lost, which releases its locks.
    [[nodiscard]] bool connection_lost() const noexcept { return details_->connection_lost; }

    /// True if the reply to a commit was lost, so the commit may or may not have taken effect.
    [[nodiscard]] bool outcome_unknown() const noexcept { return details_->outcome_unknown; }

    /// Returns the whole context.
    [[nodiscard]] const Details& details() const noexcept { return *details_; }

    /// Returns the message passed to the constructor, without the context that what() adds.
    [[nodiscard]] const std::string& text() const noexcept { return *text_; }

    /// Returns a copy with the given context added. Fields that are already set are kept.
    [[nodiscard]] Error at(
        std::string_view table, std::string_view subscription,
        std::optional<Id> job_id = std::nullopt) const;

private:
    ErrorCode code_;
    // Copies also share the base class's message, but ThreadSanitizer cannot see its reference
    // count. Reading that message in one thread and freeing it in another would look like a race.
    std::shared_ptr<const std::string> what_;
    std::shared_ptr<const std::string> text_;
    std::shared_ptr<const Details> details_;
};

} // namespace rowq
