// MySQL and MariaDB: statements of the advisory lock strategy.
#include "sql/mysql/advisory_claim.hpp"

#include "sql/custom_sql.hpp"
#include "sql/mysql/catalog.hpp"
#include "sql/mysql/claim.hpp"

namespace rowq::detail::sql {

namespace {

// MySQL's lock names have at most 64 characters, ignore case and do not support all of Unicode, so
// any name that is not short, lower-case ASCII is hashed. Keep this expression small: the server
// plans every copy of it again for each claim.
std::string lock_name(const Table& table, const SqlBuilder& builder) {
    // The database name and the key may have different character sets.
    const std::string name = "CONVERT(CONCAT(" + mysql_database(table) + ", '.', " +
                             builder.lock_key() + ") USING utf8mb4)";
    return "CASE WHEN CAST(" + name + " AS binary) = LEFT(LOWER(CONVERT(" + name +
           " USING ascii)), 64) THEN " + name + " ELSE SHA2(" + name + ", 256) END";
}

// Selects due rows whose advisory lock is free, with their lock names. The limit should be small,
// because the server reads all of these rows before it tries the first lock.
void free_keys(Writer& text, const Table& table, const SqlBuilder& builder) {
    text << "SELECT " << builder.column(Role::id) << " AS rowq_id, " << builder.lock_key()
         << " AS rowq_key, " << lock_name(table, builder) << " AS rowq_lock FROM "
         << builder.table_in_claim_order();
    builder.due(text, " WHERE ");
    text << " HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY " << builder.claim_order()
         << " LIMIT " << Parameter::limit;
}

// Clears the session variable left by the previous claim.
Statement forget_found(const Dialect& dialect) {
    Writer text(dialect);
    text << "SET @rowq_id = NULL";
    return text.done();
}

// Finds the first row whose advisory lock and row lock can both be taken, and that is then still
// due under the same key. If the row is unavailable, its advisory lock is released immediately.
// Uses SELECT .. INTO because SET would lock every row that it reads.
Statement find_free(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    const auto& own = table.key_lock();
    Writer text(dialect);
    text << "SELECT rowq_id, rowq_lock FROM (";
    free_keys(text, table, builder);
    text << ") AS rowq_due WHERE CASE WHEN "
         << custom_lock(dialect, own.lock, "rowq_lock", "GET_LOCK(rowq_lock, 0) = 1")
         << " THEN COALESCE((SELECT 1 FROM " << builder.table() << " WHERE "
         << builder.column(Role::id) << " = rowq_id AND CAST(" << builder.lock_key()
         << " AS binary) = rowq_key";
    builder.due(text, " AND ");
    text << mysql_skipping << "), "
         << unlock_in_claim(dialect, own.unlock, "RELEASE_LOCK(rowq_lock)")
         << ") END LIMIT 1 INTO @rowq_id, @rowq_lock";
    return text.done();
}

Statement count_attempt(const Dialect& dialect, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "UPDATE " << builder.table() << " SET " << builder.next_attempt() << " WHERE "
         << builder.column(Role::id) << " = @rowq_id";
    return text.done();
}

// Always returns one row. Even if the update made the job disappear from a view, the caller needs
// the lock name to release it.
Statement found_row(const Dialect& dialect, const SqlBuilder& builder, bool counted) {
    const auto columns = builder.results(counted ? 1 : 0);
    Writer text(dialect);
    text << "SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, " << expressions(columns)
         << " FROM (SELECT 1) AS rowq_one LEFT JOIN " << builder.table() << " ON "
         << builder.column(Role::id) << " = @rowq_id";
    auto meanings = outputs(columns);
    meanings.insert(meanings.begin(), Output::lock);
    return text.returns(std::move(meanings)).done();
}

// If free keys remain, the claim lost all its candidates to other workers; the statement then
// returns `limit` so that the claim is retried. Otherwise it returns 1 if any row is due, or 0.
Statement passed_over(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "SELECT CASE WHEN EXISTS (";
    free_keys(text, table, builder);
    text << ") THEN " << Parameter::limit << " ELSE EXISTS (SELECT 1 FROM "
         << builder.pending_rows();
    builder.due(text, " WHERE ");
    text << ") END";
    return text.returns({Output::seen}).done();
}

Statement release(const Dialect& dialect) {
    Writer text(dialect);
    text << "DO RELEASE_LOCK(" << Parameter::lock << ")";
    return text.done();
}

} // namespace

void add_mysql_key_claims(
    Statements& statements, const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    statements.before_claim.push_back(forget_found(dialect));
    statements.before_claim.push_back(find_free(dialect, table, builder));
    if (table.has(Role::attempt))
        statements.before_claim.push_back(count_attempt(dialect, builder));
    statements.claim = found_row(dialect, builder, table.has(Role::attempt));
    if (table.has(Role::attempt)) {
        statements.lock_next = {
            forget_found(dialect), find_free(dialect, table, builder),
            found_row(dialect, builder, false)};
        statements.take = builder.count_attempt();
    }
    statements.passed_over = passed_over(dialect, table, builder);
    statements.unlock = table.key_lock().unlock.empty()
                            ? release(dialect)
                            : custom_unlock(dialect, table.key_lock().unlock);
}

} // namespace rowq::detail::sql
