// Drains a queue with empty handlers and reports the memory used.
//
//   measured_worker URL STRATEGY WORKERS [MAX_IN_FLIGHT]
//
// Prints the number of calls to operator new and the peak resident memory in KiB.
#include "support/job_table.hpp"
#include "support/peak_memory.hpp"

#include <rowq/broker.hpp>

#include <atomic>
#include <cstdlib>
#include <iostream>
#include <new>
#include <string_view>

namespace {

std::atomic<long> allocations{0};

} // namespace

void* operator new(std::size_t size) {
    allocations.fetch_add(1, std::memory_order_relaxed);
    if (void* const place = std::malloc(size == 0 ? 1 : size)) return place;
    throw std::bad_alloc();
}
void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
    allocations.fetch_add(1, std::memory_order_relaxed);
    return std::malloc(size == 0 ? 1 : size);
}
void operator delete(void* place) noexcept { std::free(place); }
void operator delete(void* place, std::size_t) noexcept { std::free(place); }

int main(int argc, char** argv) try {
    if (argc < 4) throw std::runtime_error("URL STRATEGY WORKERS [MAX_IN_FLIGHT]");
    {
        rowq::Broker broker(argv[1]);
        auto subscription = broker.subscribe(
            rowq::test::describe(rowq::test::strategy_named(argv[2])), "q",
            [](std::string_view) {});
        subscription.workers(std::stoul(argv[3])).drain();
        if (argc > 4) subscription.max_in_flight(std::stoul(argv[4]));
        broker.run();
    }
    std::cout << allocations << "\n" << rowq::test::peak_memory() << std::endl;
} catch (const std::exception& error) {
    std::cerr << "measured_worker: " << error.what() << std::endl;
    return 1;
}
