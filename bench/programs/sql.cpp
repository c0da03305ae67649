// A session for the harness, which then needs no driver: `sql run URL`. Runs each line of its input,
// and answers with a line that has the first value of the result.
#include "programs/program.hpp"
#include "support/databases.hpp"

#include <iostream>

int main(int argc, char** argv) {
    return rowq::bench::run(argc, argv, [](const rowq::bench::Settings& settings) {
        const auto session = rowq::test::connect_to(settings.url);
        for (std::string statement; std::getline(std::cin, statement);) {
            const auto rows = session->rows(statement);
            std::cout << (rows.empty() ? "" : rows.front().front()) << std::endl;
        }
    });
}
