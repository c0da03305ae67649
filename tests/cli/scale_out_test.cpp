// The example of the guide "Outgrow one database", on two PostgreSQL servers.
#include "support/private_server.hpp"
#include "support/required.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

namespace rowq::test { namespace {

TEST(ScaleOut, a_hash_of_the_tenant_chooses_one_of_two_servers) {
    ROWQ_SKIP_IF(missing(Server::postgres));
    const auto first = make_database(Server::postgres);
    const PrivateServer server(Server::postgres);
    const auto second = make_database(Server::postgres);
    const TemporaryFolder folder;
    const auto command = "cd '" + folder.path().string() + "' && PATH='" +
                         std::filesystem::path(rowq_program()).parent_path().string() +
                         "':$PATH QUEUE_DB_0='" + first->url() + "' QUEUE_DB_1='" + second->url() +
                         "' '" + source_folder() + "/examples/scale_out/tenants.sh'";
    ASSERT_EQ(std::system(command.c_str()), 0);
    const auto pushes = [](TestDatabase& database) {
        return database.session().number("SELECT last_value FROM rowq_jobs_id_seq");
    };
    EXPECT_GE(pushes(*first), 3);
    EXPECT_GE(pushes(*second), 3);
    EXPECT_EQ(pushes(*first) + pushes(*second), 12);
}

}} // namespace rowq::test
