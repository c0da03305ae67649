// The statements that find a job table's schema, and read the table's registration there. These two control
// tables are all that the core reads: workers that disagree about the claim strategy would run a job twice at once.
#pragma once

#include "core/storage/sql/dialect.hpp"

#include <optional>

namespace rowq::detail::sql {

inline constexpr std::string_view migrations_table = "rowq_migrations";
inline constexpr std::string_view registrations_table = "rowq_tables";

class SchemaSql {
public:
    // Throws `invalid_config` if `job_table` is not a valid name.
    SchemaSql(db::Kind kind, std::string_view job_table);

    // Selects one row: the job table's schema (the default one if the table does not exist); whether
    // the user may read `control_table` there, which is NULL if that does not exist; and NULL unless
    // the control tables are of an unknown version, because migrations_table lacks the column schema_version.
    [[nodiscard]] std::string locate(std::string_view control_table) const;
    // Sets the schema that locate() found. Until then, names are qualified like the job table's.
    void set_schema(std::string schema) { schema_ = std::move(schema); }

    // Selects claim, lock_key and job_order.
    [[nodiscard]] std::string select_registration() const;
    [[nodiscard]] std::string grant_reading() const; // without "TO user"

    // Creates the schema that the job table's name has, if it is missing. Empty if the name has none, and on SQLite.
    [[nodiscard]] std::optional<std::string> create_named_schema() const;

    [[nodiscard]] db::Kind kind() const noexcept { return kind_; }
    [[nodiscard]] const std::string& schema() const noexcept { return schema_; }
    [[nodiscard]] const Dialect& dialect() const noexcept { return dialect_; }
    [[nodiscard]] std::string qualified(std::string_view table) const;
    [[nodiscard]] std::string job_table_key() const;
    [[nodiscard]] bool is_mysql() const noexcept;
    [[nodiscard]] std::string postgres_schema_name() const; // an expression; see locate()
    // Selects a row if the table exists in the job table's schema.
    [[nodiscard]] std::string select_if_exists(std::string_view table) const;
    [[nodiscard]] const std::string& relation() const noexcept {
        return relation_;
    } // without the schema
    [[nodiscard]] std::string text_or_null(std::string_view text) const;

private:
    [[nodiscard]] std::string select_if_version_is_unknown() const; // not for PostgreSQL

    db::Kind kind_;
    const Dialect& dialect_;
    std::string schema_;
    std::string relation_;
};

} // namespace rowq::detail::sql
