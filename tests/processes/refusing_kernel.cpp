// Runs a program under a seccomp filter that fails one system call with a given errno.
//
//   refusing_kernel memory_files|file_watches|commands ERRNO PROGRAM [ARGUMENT ..]
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstdlib>
#include <string_view>

int main(int, char** argv) {
    // Only --exec commands are started with CLONE_VFORK, so threads and other forks still work.
    const std::string_view what = argv[1];
    const bool commands = what == "commands";
    const unsigned call = commands                 ? SYS_clone
                          : what == "file_watches" ? SYS_inotify_init1
                                                   : SYS_memfd_create;
    const unsigned flags = commands ? CLONE_VFORK : 0;
    const unsigned error = static_cast<unsigned>(std::atoi(argv[2]));
    std::array<sock_filter, 7> filter{
        sock_filter BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
        sock_filter BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 4),
        sock_filter BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args)),
        sock_filter BPF_STMT(BPF_ALU | BPF_AND | BPF_K, flags),
        sock_filter BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, flags, 0, 1),
        sock_filter BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
        sock_filter BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const sock_fprog program{filter.size(), filter.data()};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return 126;
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) return 126;
    execvp(argv[3], argv + 3);
    return 127;
}
