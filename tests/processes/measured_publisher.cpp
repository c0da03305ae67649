// Pushes jobs in one call and reports the memory used.
//
//   measured_publisher URL ROWS BYTES [ROW]
//
// Payloads are generated during encoding. Prints the peak resident memory in KiB. With ROW, prints
// "halfway" before encoding that row and waits to be killed.
#include "support/job_table.hpp"
#include "support/peak_memory.hpp"

#include <rowq/publisher.hpp>

#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

namespace {

struct Filled {
    std::size_t last;
    mutable std::size_t row = 0;

    [[nodiscard]] std::string encode(std::size_t size) const {
        if (++row == last) {
            std::cout << "halfway" << std::endl;
            for (;;) ::pause();
        }
        return std::string(size, 'x');
    }
};

} // namespace

int main(int argc, char** argv) try {
    if (argc != 4 && argc != 5) throw std::runtime_error("URL ROWS BYTES [ROW]");
    {
        rowq::Broker broker(argv[1]);
        rowq::Publisher<std::size_t, Filled> publisher(
            broker, rowq::test::describe(rowq::test::ClaimStrategy::lease), "q",
            {argc == 5 ? std::stoul(argv[4]) : 0});
        publisher.push_many(std::vector<std::size_t>(std::stoul(argv[2]), std::stoul(argv[3])));
    }
    std::cout << rowq::test::peak_memory() << std::endl;
} catch (const std::exception& error) {
    std::cerr << "measured_publisher: " << error.what() << std::endl;
    return 1;
}
