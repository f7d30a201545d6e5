/* SPDX-License-Identifier: MIT */
/* Runs a program under a seccomp filter that refuses CLONE_PIDFD, pidfd_open
 * and PR_SET_CHILD_SUBREAPER, as older gVisor and qemu-user do.
 * Run: sandbox PROGRAM [ARGUMENT...] */
#define _GNU_SOURCE /* CLONE_PIDFD */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOAD(member)                                                           \
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, member))
/* Skips so many statements unless the test holds. */
#define IF(test, value, skip) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 0, skip)
#define REFUSE(code) BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (code))
#define ALLOW        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)

int main(int argc, char **argv)
{
    struct sock_filter filter[] = {
        LOAD(nr),
        IF(BPF_JEQ, SYS_pidfd_open, 1),
        REFUSE(ENOSYS),
        IF(BPF_JEQ, SYS_clone, 4),
        LOAD(args[0]),
        IF(BPF_JSET, CLONE_PIDFD, 1),
        REFUSE(EINVAL),
        ALLOW,
        IF(BPF_JEQ, SYS_prctl, 3),
        LOAD(args[0]),
        IF(BPF_JEQ, PR_SET_CHILD_SUBREAPER, 1),
        REFUSE(EINVAL),
        ALLOW,
    };
    const struct sock_fprog program = {sizeof(filter) / sizeof(*filter),
                                       filter};
    if (argc > 1 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0)
        execvp(argv[1], argv + 1);
    perror("sandbox");
    return 1;
}
