/* SPDX-License-Identifier: MIT */
#include "check_child.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bounds.h"
#include "text/json_text.h"
#include "time/clock.h"

enum { HEAD = 4, CHILD_FD = 3, EXIT_MS = 5000, START_S = 120 };

const char *check_text(const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));
    return text != NULL ? text : "";
}

bool check_is(const json_t *o, const char *key, const char *word)
{
    return strcmp(check_text(o, key), word) == 0;
}

/* Runs in the new process. What it prints must not mix with the report. */
[[noreturn]] static void program_exec(const json_t *entry, int fd)
{
    struct words argv = {0};
    const json_t *command = json_object_get(entry, "child");
    const char *name, *cwd = check_text(entry, "cwd");
    json_t *value;
    for (size_t i = 0; i < json_array_size(command); i++)
        words_add(&argv, json_string_value(json_array_get(command, i)));
    words_add(&argv, NULL);
    int rc = dup2(STDERR_FILENO, STDOUT_FILENO) < 0 || dup2(fd, CHILD_FD) < 0 ||
             fcntl(CHILD_FD, F_SETFD, 0) < 0 || (*cwd && chdir(cwd) < 0);
    json_object_foreach (json_object_get(entry, "env"), name, value)
        if (json_is_string(value))
            rc |= setenv(name, json_string_value(value), 1);
    rc |= setenv("STINT_CHECK", "1", 1) | setenv("STINT_CHILD_FD", "3", 1) |
          setenv("STINT_CHILD_SERVE", "1", 1) |
          setenv("STINT_CHILD_OPTIONS", "{}", 1);
    if (rc == 0 && argv.at[0] != NULL)
        execvp(argv.at[0], (char *const *)(uintptr_t)argv.at);
    message("cannot start %s: %s", argv.at[0] != NULL ? argv.at[0] : "a child",
            strerror(errno));
    _exit(127);
}

static int process_start(struct check_child *c)
{
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
        return -1;
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0)
        program_exec(c->entry, fds[1]);
    close(fds[1]);
    if (pid < 0) {
        close(fds[0]);
        return -1;
    }
    c->pid = pid;
    c->fd = fds[0];
    return 0;
}

int check_child_start(struct check_child *c)
{
    if (c->pid != 0)
        return 0;
    if (process_start(c) < 0) {
        message("cannot start a process: %s", strerror(errno));
        return -1;
    }
    double own_s =
        json_number_value(json_object_get(c->entry, "start_timeout"));
    int64_t until_ms =
        clock_mono_ms() +
        (int64_t)(own_s > 0 && own_s < 1e6 ? own_s : START_S) * 1000;
    json_t *frame;
    while ((frame = check_child_read(c, until_ms)) != NULL &&
           !check_is(frame, "type", "hello"))
        json_decref(frame);
    if (frame == NULL)
        message("the code %s before it served its tasks",
                c->is_late ? "has run out of time" : "has ended");
    else if (c->hello == NULL)
        c->hello = json_incref(frame);
    bool is_ready = frame != NULL;
    json_decref(frame);
    if (!is_ready)
        check_child_stop(c, true);
    return is_ready ? 0 : -1;
}

static int bytes_write(int fd, const char *at, size_t len)
{
    while (len > 0) {
        ssize_t n = send(fd, at, len, MSG_NOSIGNAL);
        if (n < 0 && errno != EINTR)
            return -1;
        at += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return 0;
}

int check_child_send_text(struct check_child *c, const char *text, size_t len)
{
    char *bytes = memory_new(HEAD + len, 1);
    for (int i = 0; i < HEAD; i++)
        bytes[i] = (char)(len >> (8 * (HEAD - 1 - i)) & 0xff);
    int rc = -1;
    if (len > 0 && len <= LARGE_FRAME_BYTES_MAX) {
        memcpy(bytes + HEAD, text, len);
        rc = bytes_write(c->fd, bytes, HEAD + len);
    }
    free(bytes);
    return rc;
}

int check_child_send(struct check_child *c, json_t *frame)
{
    char *text = frame != NULL ? json_write(frame, JSON_COMPACT) : NULL;
    int rc = text != NULL ? check_child_send_text(c, text, strlen(text)) : -1;
    free(text);
    json_decref(frame);
    return rc;
}

static int bytes_read(struct check_child *c, void *to, size_t len,
                      int64_t until_ms)
{
    for (char *at = to; len > 0;) {
        struct pollfd p = {.fd = c->fd, .events = POLLIN};
        int64_t left_ms = until_ms - clock_mono_ms();
        c->is_late = left_ms <= 0;
        if (c->is_late)
            return -1;
        if (poll(&p, 1, left_ms < 1000 ? (int)left_ms : 1000) <= 0)
            continue;
        ssize_t n = read(c->fd, at, len);
        if (n == 0 || (n < 0 && errno != EINTR))
            return -1;
        at += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return 0;
}

json_t *check_child_read(struct check_child *c, int64_t until_ms)
{
    unsigned char head[HEAD];
    size_t len = 0;
    if (bytes_read(c, head, HEAD, until_ms) < 0)
        return NULL;
    for (int i = 0; i < HEAD; i++)
        len = len << 8 | head[i];
    if (len == 0 || len > LARGE_FRAME_BYTES_MAX)
        return NULL;
    char *text = memory_new(len, 1);
    json_t *frame = NULL;
    if (bytes_read(c, text, len, until_ms) == 0) {
        frame = json_loadb(text, len, JSON_ALLOW_NUL, NULL);
        if (frame == NULL) /* A result may have an integer that is too large. */
            frame = json_loadb(text, len,
                               JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
    }
    free(text);
    return frame;
}

void check_child_stop(struct check_child *c, bool at_once)
{
    if (c->pid == 0)
        return;
    int64_t until_ms = clock_mono_ms() + (at_once ? 0 : EXIT_MS);
    if (!at_once)
        check_child_send(c, json_pack("{s:s}", "type", "exit"));
    close(c->fd);
    pid_t ended;
    while ((ended = waitpid(c->pid, NULL, WNOHANG)) == 0 &&
           clock_mono_ms() < until_ms)
        poll(NULL, 0, 10);
    if (ended == 0) {
        kill(c->pid, SIGKILL);
        waitpid(c->pid, NULL, 0);
    }
    c->pid = 0;
}
