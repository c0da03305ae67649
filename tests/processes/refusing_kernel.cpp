// Runs a program under a seccomp filter that fails some system calls with a given errno.
//
//   refusing_kernel memory_files|file_watches|commands|newer_calls ERRNO PROGRAM [ARGUMENT ..]
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <map>
#include <string_view>
#include <vector>

int main(int, char** argv) {
    const std::map<std::string_view, std::vector<unsigned>> calls{
        {"memory_files", {SYS_memfd_create}},
        {"file_watches", {SYS_inotify_init1}},
        {"commands",
         {SYS_setsid}}, // only --exec commands call it, so threads and other forks still work
        {"newer_calls",
         {SYS_pidfd_open, SYS_close_range, SYS_clone3}}}; // than Linux 4.18, as in RHEL 8
    const auto error = static_cast<unsigned>(std::atoi(argv[2]));
    std::vector<sock_filter> filter{
        sock_filter BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr))};
    for (const unsigned call : calls.at(argv[1])) {
        filter.push_back(sock_filter BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1));
        filter.push_back(sock_filter BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error));
    }
    // clone() with CLONE_PIDFD, which is as new as pidfd_open().
    if (std::string_view(argv[1]) == "newer_calls")
        filter.insert(
            filter.end(),
            {sock_filter BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone, 0, 3),
             sock_filter BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args)),
             sock_filter BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, CLONE_PIDFD, 0, 1),
             sock_filter BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL)});
    filter.push_back(sock_filter BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
    const sock_fprog program{static_cast<unsigned short>(filter.size()), filter.data()};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return 126;
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) return 126;
    execvp(argv[3], argv + 3);
    return 127;
}
