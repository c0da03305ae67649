// expect: compile with -std=c++20
#include <rowq/rowq.hpp>
