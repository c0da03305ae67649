// glibc 2.28 lacks pthread_cond_clockwait(), so a build for it would time its waits by the wall clock
// on every system. Setting that clock back would then delay the renewal of leases, and a wait without a
// deadline would overflow and spin.
//
// `make dist` puts this file before each of rowq's sources. It makes libstdc++ call the function below,
// which uses glibc's own wherever that exists: since version 2.30.
#pragma once

#include <dlfcn.h>
#include <pthread.h>

#include <ctime>

inline int rowq_cond_clockwait(
    pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock, const timespec* end) {
    static const auto of_glibc = reinterpret_cast<decltype(&rowq_cond_clockwait)>(
        dlsym(RTLD_DEFAULT, "pthread_cond_clockwait"));
    if (of_glibc != nullptr) return of_glibc(condition, mutex, clock, end);

    constexpr long second = 1'000'000'000;
    timespec now{}, wall{};
    clock_gettime(clock, &now);
    clock_gettime(CLOCK_REALTIME, &wall);
    const long nanoseconds = second + wall.tv_nsec + end->tv_nsec - now.tv_nsec; // positive
    wall.tv_sec += end->tv_sec - now.tv_sec - 1 + nanoseconds / second;
    wall.tv_nsec = nanoseconds % second;
    return pthread_cond_timedwait(condition, mutex, &wall);
}

#define pthread_cond_clockwait rowq_cond_clockwait
#define _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT 1
