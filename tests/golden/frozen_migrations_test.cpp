// Users' databases have run the migrations that have landed, so their SQL must stay as it is. Unlike a
// golden file, its copy in tests/stored is never rewritten.
#include "features/control/sql/migrations.hpp"
#include "support/paths.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

namespace rowq::test { namespace {

constexpr std::string_view format_recipe = "see docs/recipes.md#add-a-stored-format";

std::string stored_file(std::string_view kind, int version, std::string_view database) {
    return fmt::format("{}/tests/stored/{}_{}_{}.sql", source_folder(), kind, version, database);
}

TEST(StoredFormats, each_migration_equals_its_frozen_copy) {
    using enum detail::db::Kind;
    for (const auto& [kind, database] :
         {std::pair{postgres, "postgres"},
          {mysql, "mariadb"},
          {mariadb, "mariadb"},
          {sqlite, "sqlite"}}) {
        int version = 0;
        for (const auto& migration : detail::sql::migrations({kind, "rowq_jobs"})) {
            EXPECT_EQ(migration.version, ++version);
            const auto file = stored_file("migration", version, database);
            std::ostringstream frozen, present;
            frozen << std::ifstream(file).rdbuf();
            for (const auto& statement : migration.statements) present << statement << ";\n";
            EXPECT_EQ(present.str(), frozen.str()) << file << ": " << format_recipe;
        }
        EXPECT_EQ(version, detail::sql::schema_version);
        EXPECT_FALSE(std::filesystem::exists(stored_file("migration", version + 1, database)));
    }
}

TEST(StoredFormats, each_format_has_its_dumps) {
    for (int format = 0; format <= detail::sql::schema_version; ++format) {
        for (const auto* database : {"postgres", "mariadb", "sqlite"}) {
            const auto file = stored_file("format", format, database);
            EXPECT_TRUE(std::filesystem::exists(file)) << file << ": " << format_recipe;
        }
    }
}

}} // namespace rowq::test
