/* SPDX-License-Identifier: MIT */
/* Measures the raw scripts, with a program of its own (bench/ceiling.c) that
 * prints one JSON object. The URL of Redis goes to it in the environment,
 * because all users can see arguments. */
#include "bench.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define PROGRAM "stint-bench-ceiling"
enum { PATH_ROOM = 4096, TEXT_ROOM = 1024 };

/* The directory of this program, with a '/' at the end; "" if not known. */
static void own_dir(char dir[PATH_ROOM])
{
    ssize_t n = readlink("/proc/self/exe", dir, PATH_ROOM - 1);
    dir[n > 0 ? n : 0] = '\0';
    char *slash = strrchr(dir, '/');
    if (slash)
        slash[1] = '\0';
}

static bool try_path(char path[PATH_ROOM], const char *dir, const char *below)
{
    int n = snprintf(path, PATH_ROOM, "%s%s/" PROGRAM, dir, below);
    return n < PATH_ROOM && !access(path, X_OK);
}

int ceiling_find(char path[PATH_ROOM])
{
    const char *given = getenv("STINT_LIBEXEC");
    char dir[PATH_ROOM];
    own_dir(dir);
    if (given && *given) {
        if (try_path(path, given, ""))
            return EXIT_DONE;
    } else if (try_path(path, STINT_LIBEXEC_DIR[0] == '/' ? "" : dir,
                        STINT_LIBEXEC_DIR) ||
               try_path(path, dir, "bench")) {
        return EXIT_DONE;
    }
    message("--ceiling needs the program " PROGRAM ": %s is not there; "
            "STINT_LIBEXEC may name its directory",
            path);
    return EXIT_FAILED;
}

/* The program's verb, and the numbers after it up to the first 0. */
struct request {
    const char *verb;
    int64_t numbers[4];
};

[[noreturn]] static void ceiling_exec(const struct bench *b, const char *path,
                                      const struct request *r, int out)
{
    char name_space[2 * STINT_NAME_LEN], numbers[4][24];
    const char *words[4] = {0};
    snprintf(name_space, sizeof name_space, "%s.ceiling",
             b->common.name_space ? b->common.name_space : "stint");
    for (int i = 0; i < 4 && r->numbers[i]; i++) {
        snprintf(numbers[i], sizeof numbers[i], "%" PRId64, r->numbers[i]);
        words[i] = numbers[i];
    }
    if (dup2(out, STDOUT_FILENO) >= 0 &&
        (!b->common.url || !setenv("STINT_URL", b->common.url, 1))) {
        execl(path, PROGRAM, "-n", name_space, "-", r->verb, words[0], words[1],
              words[2], words[3], (char *)NULL);
    }
    message("%s: %s", path, strerror(errno));
    _exit(127);
}

/* What it prints, at most `room` - 1 bytes. */
static void text_read(int fd, char *text, size_t room)
{
    size_t have = 0;
    ssize_t n;
    while (have < room - 1 &&
           ((n = read(fd, text + have, room - 1 - have)) > 0 ||
            (n < 0 && errno == EINTR)))
        have += n > 0 ? (size_t)n : 0;
    text[have] = '\0';
}

/* Runs the program; its JSON object goes to `text`. */
static int ceiling_run(const struct bench *b, const struct request *r,
                       char text[TEXT_ROOM])
{
    char path[PATH_ROOM];
    int ends[2], how = -1;
    int status = ceiling_find(path);
    if (status)
        return status;
    fflush(NULL);
    pid_t pid = pipe(ends) ? -1 : fork();
    if (pid < 0) {
        message("no process for " PROGRAM ": %s", strerror(errno));
        return EXIT_FAILED;
    }
    if (pid == 0) {
        close(ends[0]);
        ceiling_exec(b, path, r, ends[1]);
    }
    close(ends[1]);
    text_read(ends[0], text, TEXT_ROOM);
    close(ends[0]);
    while (waitpid(pid, &how, 0) < 0 && errno == EINTR)
        continue;
    if (WIFEXITED(how) && !WEXITSTATUS(how) && text[0] == '{')
        return EXIT_DONE;
    message(PROGRAM " failed");
    return EXIT_FAILED;
}

static double number_after(const char *text, const char *key)
{
    const char *at = strstr(text, key);
    return at ? strtod(at + strlen(key), NULL) : NAN;
}

int ceiling_bulk(const struct bench *b, struct measures *m,
                 struct histogram *times)
{
    int depth = strcmp(b->kind->name, "drain") ? 4 : 2;
    const struct request r = {b->kind->name,
                              {b->tasks, b->payload, BENCH_RUN, depth}};
    char text[TEXT_ROOM] = "";
    int status = ceiling_run(b, &r, text);
    if (!status)
        status = b->kind->run(b, m, times);
    m->at[M_CEILING] = number_after(text, "\"tasks_per_s\":");
    m->at[M_RATIO] = m->at[M_TASKS_PER_S] / m->at[M_CEILING];
    return status;
}

int ceiling_pickup(const struct bench *b, struct measures *m)
{
    const struct request r = {"latency",
                              {b->tasks, b->payload, bench_gap_us(b)}};
    char text[TEXT_ROOM] = "";
    int status = ceiling_run(b, &r, text);
    m->at[M_BARE_P50_MS] = number_after(text, "\"p50_ms\":");
    m->at[M_BARE_P99_MS] = number_after(text, "\"p99_ms\":");
    return status;
}

int ceiling_waits(const struct bench *b, double *n)
{
    char text[TEXT_ROOM] = "";
    int status = ceiling_run(b, &(struct request){.verb = "waits"}, text);
    *n = number_after(text, "\"waits\":");
    return status;
}
