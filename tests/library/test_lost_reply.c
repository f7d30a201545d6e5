/* SPDX-License-Identifier: MIT */
/* Queueing through a proxy that loses calls: carried out, but the answer is
 * eaten; or never seen by Redis. The client can tell one from the other by no
 * means: whatever it was, each task is there once, by the id it was given, and
 * who queued it is told so. */
#define _GNU_SOURCE /* memmem */
#include <hiredis/hiredis.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stint/stint.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../test.h"
#include "server.h"

enum { MANY = 1200, TASKS_MAX = MANY };

/* Of calls of queue_task or fleet_command that are to come. */
struct losses {
    int replies;  /* so many are carried out, and not answered */
    int requests; /* then so many get lost */
    int refusals; /* then so many are answered: Redis is loading its data */
    int runs;     /* the task has run and is pruned before the next call */
    int goes;     /* the lease of worker a ends before the next call */
};

static struct server server;
static struct losses *losses; /* shared with the proxy */
static pid_t proxy;
static char url[64];

/* ---- The proxy: a process, one connection at a time ----------------------- */

static int dial(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    snprintf(at.sun_path, sizeof(at.sun_path), "%s/redis.sock", server.dir);
    if (fd < 0 || connect(fd, (struct sockaddr *)&at, sizeof(at)) < 0)
        _exit(1);
    return fd;
}

static int pass_all(int fd, const char *bytes, ssize_t n)
{
    for (ssize_t done = 0; done < n;) {
        ssize_t k = write(fd, bytes + done, (size_t)(n - done));
        if (k <= 0)
            return -1;
        done += k;
    }
    return 0;
}

static const char loading[] =
    "-LOADING Redis is loading the dataset in memory\r\n";

/* Calls a rule: VERB ARGUMENTS. */
static redisReply *rule(redisContext *c, const char *call)
{
    char text[300];
    int name = (int)strcspn(call, " ");
    snprintf(text, sizeof(text), "FCALL stint_%.*s 1 {stint:main} 1 0%s", name,
             call, call + name);
    redisReply *r = redisCommand(c, text);
    if (r == NULL || r->type != REDIS_REPLY_ARRAY)
        _exit(1);
    return r;
}

/* The task that was just queued runs and ends, and is pruned. */
static void run_task(void)
{
    char path[128], ticket[48];
    snprintf(path, sizeof(path), "%s/redis.sock", server.dir);
    redisContext *c = redisConnectUnix(path);
    freeReplyObject(rule(c, "heartbeat w 60000 0"));
    redisReply *task = rule(c, "assign w token 1 0 f");
    if (task->elements < 6 ||
        sscanf(task->element[4]->str, "RUNNING %39[0-9] ", ticket) != 1)
        _exit(1);
    strcat(ticket, " token");
    freeReplyObject(redisCommand(
        c, "FCALL stint_report 1 {stint:main} 1 0 w %s %s COMPLETED %s",
        task->element[3]->str, ticket, ""));
    freeReplyObject(rule(c, "prune 9 0"));
    freeReplyObject(task);
    redisFree(c);
}

static void end_lease(void)
{
    char path[128];
    snprintf(path, sizeof(path), "%s/redis.sock", server.dir);
    redisContext *c = redisConnectUnix(path);
    freeReplyObject(redisCommand(c, "ZADD {stint}:leases 1 a"));
    redisFree(c);
}

/* Until one side goes, or a call is lost. */
static void serve(int guest, int home)
{
    static char bytes[1 << 16];
    struct pollfd p[2] = {{.fd = guest, .events = POLLIN},
                          {.fd = home, .events = POLLIN}};
    int eats = 0;
    while (poll(p, 2, -1) > 0) {
        int from = p[0].revents != 0 ? 0 : 1;
        ssize_t n = read(p[from].fd, bytes, sizeof(bytes));
        if (n <= 0)
            return;
        if (from == 1 && eats) {
            losses->replies--;
            if (losses->runs)
                run_task();
            if (losses->goes)
                end_lease();
            return;
        }
        if (from == 0 &&
            (memmem(bytes, (size_t)n, "stint_queue_task", 16) != NULL ||
             memmem(bytes, (size_t)n, "stint_fleet_command", 19) != NULL)) {
            eats = losses->replies > 0;
            if (!eats && losses->requests > 0) {
                losses->requests--;
                return;
            }
            if (!eats && losses->refusals > 0) {
                losses->refusals--;
                pass_all(guest, loading, (ssize_t)strlen(loading));
                continue;
            }
        }
        if (pass_all(p[1 - from].fd, bytes, n) < 0)
            return;
    }
}

[[noreturn]] static void proxy_run(int door)
{
    signal(SIGPIPE, SIG_IGN);
    for (;;) {
        int guest = accept(door, NULL, NULL), home;
        if (guest < 0)
            _exit(1);
        home = dial();
        serve(guest, home);
        close(guest);
        close(home);
    }
}

static int up(void **state)
{
    struct sockaddr_in at = {.sin_family = AF_INET};
    socklen_t len = sizeof(at);
    int door = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;
    server_start(&server);
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    losses = mmap(NULL, sizeof(*losses), PROT_READ | PROT_WRITE,
                  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (losses == MAP_FAILED || bind(door, (struct sockaddr *)&at, len) < 0 ||
        listen(door, 8) < 0 ||
        getsockname(door, (struct sockaddr *)&at, &len) < 0)
        return -1;
    snprintf(url, sizeof(url), "redis://127.0.0.1:%d", ntohs(at.sin_port));
    proxy = fork();
    if (proxy == 0)
        proxy_run(door);
    close(door);
    return proxy > 0 ? 0 : -1;
}

static int down(void **state)
{
    (void)state;
    kill(proxy, SIGKILL);
    waitpid(proxy, NULL, 0);
    server_stop(&server);
    return 0;
}

/* ---- Queueing ------------------------------------------------------------- */

static long long there(redisContext *c, const char *command, const char *id)
{
    redisReply *r = redisCommand(c, command, id);
    assert_non_null(r);
    assert_int_equal(r->type, REDIS_REPLY_INTEGER);
    long long n = r->integer;
    freeReplyObject(r);
    return n;
}

/* n tasks, meeting these losses: all are there, once. */
static void queue(int n, int lost_replies, int lost_requests)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    static stint_task *tasks[TASKS_MAX];
    char path[128];
    size_t done = 0;
    o.url = url;
    o.timeout_s = 20;
    stint *s = stint_open(&o, &err);
    assert_non_null(s);
    for (int i = 0; i < n; i++) {
        struct stint_task_options t = STINT_TASK_OPTIONS_INIT;
        t.function = "f";
        tasks[i] = stint_task_new(&t, NULL, &err);
        assert_non_null(tasks[i]);
    }
    snprintf(path, sizeof(path), "%s/redis.sock", server.dir);
    redisContext *c = redisConnectUnix(path);
    assert_non_null(c);
    freeReplyObject(redisCommand(c, "FLUSHALL"));
    *losses =
        (struct losses){.replies = lost_replies, .requests = lost_requests};
    char ids[TASKS_MAX][STINT_ID_LEN + 1];
    for (int i = 0; i < n; i++)
        snprintf(ids[i], sizeof(ids[i]), "%s", stint_task_id(tasks[i]));
    if (stint_queue_tasks(s, tasks, (size_t)n, &done, NULL, NULL, NULL, &err))
        fail_msg("%d tasks, %d replies and %d requests lost: %s", n,
                 lost_replies, lost_requests, err.text);
    assert_int_equal(done, n);
    assert_int_equal(losses->replies, 0); /* they were met */
    assert_int_equal(losses->requests, 0);
    assert_int_equal(there(c, "HLEN {stint:main}:task", NULL), n);
    assert_int_equal(there(c, "ZCARD {stint:main}:queued", NULL), n);
    for (int i = 0; i < n; i++)
        if (there(c, "HEXISTS {stint:main}:task %s", ids[i]) != 1)
            fail_msg("%s is not there", ids[i]);
    for (int i = 0; i < n; i++)
        stint_task_free(tasks[i]);
    redisFree(c);
    stint_close(s);
}

TEST(test_a_reply_is_lost)
{
    queue(1, 1, 0);
    queue(3, 1, 0);
    queue(3, 3, 0);
}

TEST(test_a_request_is_lost)
{
    queue(1, 0, 1);
    queue(3, 0, 1);
    queue(3, 0, 3);
}

TEST(test_one_and_the_other)
{
    queue(1, 1, 1);
    queue(3, 2, 2);
}

/* Some of its batches are answered, some are not. */
TEST(test_many)
{
    queue(MANY, 1, 0);
    queue(MANY, 0, 1);
    queue(MANY, 2, 2);
}

/* Redis said that it has not looked at the first try: the second one is no
 * repeated call, for which an equal task would be its own. */
TEST(test_a_call_is_refused)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_task_options t = STINT_TASK_OPTIONS_INIT;
    struct stint_err err = {0};
    o.url = url;
    stint *s = stint_open(&o, &err);
    assert_non_null(s);
    t.function = "f";
    t.id = "a";
    *losses = (struct losses){.refusals = 2};
    assert_int_equal(stint_queue_task(s, &t, NULL, NULL, &err), 0);
    *losses = (struct losses){.refusals = 1};
    assert_int_equal(stint_queue_task(s, &t, NULL, NULL, &err), -1);
    assert_int_equal(err.code, STINT_EXISTS);
    assert_int_equal(losses->refusals, 0);
    stint_close(s);
}

/* Meanwhile the task has run, and is pruned: it is not queued again, and that is
 * no fault. */
TEST(test_it_has_run_since)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_task_options t = STINT_TASK_OPTIONS_INIT;
    struct stint_err err = {0};
    char path[128];
    o.url = url;
    o.timeout_s = 20;
    t.function = "f";
    t.args = "[1]";
    t.id = "mine";
    stint *s = stint_open(&o, &err);
    assert_non_null(s);
    snprintf(path, sizeof(path), "%s/redis.sock", server.dir);
    redisContext *c = redisConnectUnix(path);
    freeReplyObject(redisCommand(c, "FLUSHALL"));
    *losses = (struct losses){.replies = 1, .runs = 1};
    if (stint_queue_task(s, &t, NULL, NULL, &err))
        fail_msg("refused: %s", err.text);
    assert_int_equal(losses->replies, 0);
    assert_int_equal(there(c, "EXISTS {stint:main}:task", NULL), 0);
    assert_int_equal(there(c, "HINCRBY {stint:main}:ended COMPLETED 0", NULL),
                     1);
    assert_int_equal(stint_queue_task(s, &t, NULL, NULL, &err), -1);
    assert_int_equal(err.code, STINT_EXISTS); /* it is another call */
    redisFree(c);
    stint_close(s);
}

/* The worker will obey when it comes back, so the client must not say that there
 * was none, nor tell another in its place. */
TEST(test_a_command_for_a_worker_that_goes)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_command_options one = STINT_COMMAND_OPTIONS_INIT;
    struct stint_err err = {0};
    char path[128];
    o.url = url;
    o.timeout_s = 20;
    one.limit = 1;
    stint *s = stint_open(&o, &err);
    assert_non_null(s);
    snprintf(path, sizeof(path), "%s/redis.sock", server.dir);
    redisContext *c = redisConnectUnix(path);
    freeReplyObject(redisCommand(c, "HSET {stint}:workers a {} b {}"));
    freeReplyObject(
        redisCommand(c, "ZADD {stint}:leases 9000000000000 a 9000000000001 b"));
    *losses = (struct losses){0};
    assert_int_equal(stint_command(s, "resume", &one, NULL, NULL, NULL, &err),
                     0);
    *losses = (struct losses){.replies = 1, .goes = 1};
    assert_int_equal(stint_command(s, "disable", &one, NULL, NULL, NULL, &err),
                     -1);
    assert_int_equal(err.code, STINT_UNKNOWN);
    assert_int_equal(there(c, "ZCARD {stint}:commands:a", NULL), 2);
    assert_int_equal(there(c, "ZCARD {stint}:commands:b", NULL), 0);
    redisFree(c);
    stint_close(s);
}

TEST_MAIN(.up = up, .down = down)
