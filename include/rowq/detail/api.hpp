// Every public header includes this one before its own code, directly or through another.
#pragma once

// Unlike #error, a missing file stops the compiler before it reports hundreds of further errors.
#if __cplusplus < 202002L
#include <rowq needs C++20: compile with -std=c++20 or newer>
#endif

// The shared library exports only what is marked with ROWQ_API: the classes and functions that a
// header of include/rowq declares and the library defines, and the exceptions and interfaces whose
// type information the library shares with the program.
#define ROWQ_API __attribute__((visibility("default")))
