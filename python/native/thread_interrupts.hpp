// The parts of rowq/_interrupts.py that must not be interrupted themselves, or that Python lacks.
// Call all of these with the GIL, which also guards their state.
#pragma once

#include <nanobind/nanobind.h>
#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string_view>
#include <utility>

namespace rowq::python::interrupts {

using ThreadId = unsigned long;

// A thread that is in wakeable_sleep(). Its mutex stands in for the GIL.
struct Sleeper {
    std::mutex mutex;
    std::condition_variable changed;
    bool is_woken = false;

    void wake() {
        const std::lock_guard lock(mutex);
        is_woken = true;
        changed.notify_one();
    }
    void sleep_until(std::chrono::steady_clock::time_point end) {
        auto* const saved = PyEval_SaveThread();
        {
            std::unique_lock lock(mutex);
            changed.wait_until(lock, end, [&] { return is_woken; });
        }
        PyEval_RestoreThread(saved);
    }
};

struct State {
    std::set<ThreadId> raised_in;
    std::map<ThreadId, Sleeper> sleepers;
    PyCFunction original_sleep = nullptr;
};
inline State& state = *new State; // daemon threads outlive static objects
inline thread_local bool has_wakeable_sleep = false;
inline thread_local bool runs_signal_handlers = false; // only the main thread does

// Returns false, without raising, if the thread has left the frame that the caller has examined.
inline bool raise_in_thread(ThreadId thread, nanobind::handle frame, nanobind::handle type) {
    const bool collects = PyGC_Disable() != 0; // a finalizer could pass the GIL on
    const auto frames = nanobind::steal(PyObject_CallNoArgs(PySys_GetObject("_current_frames")));
    if (collects) PyGC_Enable();
    if (!frames.is_valid()) throw nanobind::python_error();
    if (PyDict_GetItem(frames.ptr(), nanobind::int_(thread).ptr()) != frame.ptr()) return false;
    PyThreadState_SetAsyncExc(thread, type.ptr());
    state.raised_in.insert(thread);
    if (state.sleepers.contains(thread)) state.sleepers.at(thread).wake();
    return true;
}

// Takes back the calling thread's exception, if it is still pending.
inline void withdraw_exception() {
    const auto thread = PyThread_get_thread_ident();
    if (state.raised_in.erase(thread) > 0) PyThreadState_SetAsyncExc(thread, nullptr);
}

// Like time.sleep(), but raise_in_thread() ends it. Short sleeps and errors are left to the original.
inline PyObject* wakeable_sleep(PyObject* module, PyObject* duration) {
    const bool applies = has_wakeable_sleep && (PyFloat_Check(duration) || PyLong_Check(duration));
    const double seconds = applies ? PyFloat_AsDouble(duration) : 0;
    PyErr_Clear();
    if (!(seconds > 0.1 && seconds < 1e9)) return state.original_sleep(module, duration);

    using Clock = std::chrono::steady_clock;
    const auto end =
        Clock::now() + std::chrono::ceil<Clock::duration>(std::chrono::duration<double>(seconds));
    const auto thread = PyThread_get_thread_ident();
    while (Clock::now() < end) {
        Sleeper& sleeper = state.sleepers[thread];
        // A signal does not end the wait for a condition variable.
        const auto next_check = Clock::now() + std::chrono::milliseconds(50);
        sleeper.sleep_until(runs_signal_handlers ? std::min(end, next_check) : end);
        const bool was_woken = sleeper.is_woken;
        state.sleepers.erase(thread);
        if (was_woken) break;
        if (PyErr_CheckSignals() != 0) return nullptr;
    }
    return Py_NewRef(Py_None);
}

// In a forked child, the forking thread has become the main one, and the sleepers do not exist. Their
// condition variables cannot even be destroyed.
inline void forget_threads_of_parent() {
    has_wakeable_sleep = false;
    std::construct_at(&state.sleepers);
}

// Applies to the calling thread. It replaces the C function behind time.sleep() and not the
// attribute, which modules have copied with `from time import sleep`.
inline void make_sleep_wakeable() {
    if (std::exchange(has_wakeable_sleep, true)) return;
    const auto threading = nanobind::module_::import_("threading");
    runs_signal_handlers = threading.attr("current_thread")().is(threading.attr("main_thread")());
    const auto* time = PyModule_GetDef(nanobind::module_::import_("time").ptr());
    if (time == nullptr || state.original_sleep != nullptr) return PyErr_Clear();
    pthread_atfork(nullptr, nullptr, forget_threads_of_parent);
    for (auto* method = time->m_methods; method->ml_name != nullptr; ++method) {
        if (method->ml_name == std::string_view("sleep") && method->ml_flags == METH_O)
            state.original_sleep = std::exchange(method->ml_meth, &wakeable_sleep);
    }
}

} // namespace rowq::python::interrupts
