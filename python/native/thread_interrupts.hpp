// The parts of rowq/_interrupts.py that must not be interrupted themselves, or that Python lacks.
// Call all of these with the GIL, which also guards their state.
#pragma once

#include <nanobind/nanobind.h>
#include <semaphore.h>

#include <cerrno>
#include <cmath>
#include <ctime>
#include <map>
#include <set>
#include <string_view>
#include <utility>

namespace rowq::python::interrupts {

using ThreadId = unsigned long;

struct State {
    std::set<ThreadId> raised_in;
    std::map<ThreadId, sem_t> sleepers;
    PyCFunction original_sleep = nullptr;
};
inline State& state = *new State; // daemon threads outlive static objects
inline thread_local bool has_wakeable_sleep = false;

// Returns false, without raising, if the thread has left the frame that the caller has examined.
inline bool raise_in_thread(ThreadId thread, nanobind::handle frame, nanobind::handle type) {
    const bool collects = PyGC_Disable() != 0; // a finalizer could pass the GIL on
    const auto frames = nanobind::steal(PyObject_CallNoArgs(PySys_GetObject("_current_frames")));
    if (collects) PyGC_Enable();
    if (!frames.is_valid()) throw nanobind::python_error();
    if (PyDict_GetItem(frames.ptr(), nanobind::int_(thread).ptr()) != frame.ptr()) return false;
    PyThreadState_SetAsyncExc(thread, type.ptr());
    state.raised_in.insert(thread);
    if (state.sleepers.contains(thread)) sem_post(&state.sleepers.at(thread));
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
    if (!(seconds > 0.1 && seconds < 9e9)) return state.original_sleep(module, duration);

    timespec end{};
    clock_gettime(CLOCK_MONOTONIC, &end);
    const auto nanoseconds = end.tv_nsec + std::llround(seconds * 1e9);
    end = {end.tv_sec + nanoseconds / 1'000'000'000, nanoseconds % 1'000'000'000};
    const auto thread = PyThread_get_thread_ident();
    for (;;) {
        sem_t* const woken = &state.sleepers[thread];
        sem_init(woken, 0, 0);
        auto* const saved = PyEval_SaveThread();
        const bool got_signal = sem_clockwait(woken, CLOCK_MONOTONIC, &end) != 0 && errno == EINTR;
        PyEval_RestoreThread(saved);
        const bool goes_on = got_signal && sem_trywait(woken) != 0;
        state.sleepers.erase(thread);
        if (!goes_on) return Py_NewRef(Py_None);
        if (PyErr_CheckSignals() != 0) return nullptr;
    }
}

// Applies to the calling thread. It replaces the C function behind time.sleep() and not the
// attribute, which modules have copied with `from time import sleep`.
inline void make_sleep_wakeable() {
    if (std::exchange(has_wakeable_sleep, true)) return;
    const auto* time = PyModule_GetDef(nanobind::module_::import_("time").ptr());
    if (time == nullptr || state.original_sleep != nullptr) return PyErr_Clear();
    for (auto* method = time->m_methods; method->ml_name != nullptr; ++method) {
        if (method->ml_name == std::string_view("sleep") && method->ml_flags == METH_O)
            state.original_sleep = std::exchange(method->ml_meth, &wakeable_sleep);
    }
}

} // namespace rowq::python::interrupts
