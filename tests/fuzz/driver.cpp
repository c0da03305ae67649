// The entry point of a fuzz target: libFuzzer's, or a main() that replays a corpus directory.
#include "fuzz.hpp"

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <vector>

#if ROWQ_LIBFUZZER

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    rowq::test::fuzz({reinterpret_cast<const char*>(data), size});
    return 0;
}

#else

int main(int argc, char** argv) {
    using namespace rowq::test;
    require(argc == 2 && !std::filesystem::is_empty(argv[1]), "the argument is a corpus directory");
    for (const auto& entry : std::filesystem::directory_iterator(argv[1])) {
        std::fprintf(stderr, "%s\n", entry.path().c_str());
        std::ifstream file(entry.path(), std::ios::binary);
        const std::vector<char> input(std::istreambuf_iterator<char>(file), {});
        fuzz({input.data(), input.size()});
    }
}

#endif
