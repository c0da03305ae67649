// Measures what a process holds, and detects growth over time.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace rowq::test {

class ResourceTrends {
public:
    // `slack` is the growth that counts as noise.
    void add(const std::string& name, long long value, long long slack);
    // Adds the memory, descriptors, sockets and threads of a process. `slack_kib` is for its memory.
    void add_process(const std::string& name, int pid, long long slack_kib = 1'024);

    [[nodiscard]] std::string latest() const;

    // Returns one line per resource that has grown. Pools grow and shrink with the load, so this
    // compares the lowest value in the last third of the samples with the highest in the first.
    [[nodiscard]] std::string problems() const;

private:
    struct Series {
        std::vector<long long> values;
        long long slack = 0;
    };
    std::map<std::string, Series> series_;
};

} // namespace rowq::test
