/* SPDX-License-Identifier: MIT */
/* Handles that a child process has inherited get their own replies. */
#include <event2/event.h>
#include <stint/stint.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../test.h"
#include "server.h"

enum { CALLS = 300 };

static struct server server;
static const char *const ids[] = {"parent", "child"};

static int up(void **state)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_task_options t = STINT_TASK_OPTIONS_INIT;
    server_start(&server);
    o.url = server.url;
    o.timeout_s = 60;
    *state = stint_open(&o, NULL);
    for (int i = 0; i < 2; i++) {
        t.id = t.function = ids[i];
        assert_int_equal(stint_queue_task(*state, &t, NULL, NULL, NULL), 0);
    }
    return 0;
}

static int down(void **state)
{
    stint_close(*state);
    server_stop(&server);
    return 0;
}

/* Returns how many calls have failed, or have returned another task. */
static int count_wrong(stint *s, void *id, struct stint_err *err)
{
    int n = 0;
    for (int i = 0; i < CALLS; i++) {
        struct stint_status *t = stint_task_status(s, "main", id, 0, err);
        n += t == NULL || strcmp(t->function, id) != 0;
        stint_status_free(t);
    }
    return n;
}

static void assert_both_right(pid_t pid, int n_wrong)
{
    int status;
    if (pid == 0)
        _exit(n_wrong != 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(n_wrong, 0);
    assert_int_equal(status, 0);
}

TEST(test_a_blocking_handle)
{
    pid_t pid = fork();
    assert_both_right(pid, count_wrong(*state, (void *)ids[pid == 0], NULL));
}

static void on_done(int rc, const struct stint_err *err, void *arg)
{
    (void)err;
    *(int *)arg = rc;
}

struct count {
    int n_wrong; /* on_done sets it */
    const char *id;
};

static int count_work(stint *s, void *arg, struct stint_err *err)
{
    return count_wrong(s, (void *)((struct count *)arg)->id, err);
}

static int count_wrong_async(stint_async *a, struct event_base *base,
                             const char *id)
{
    struct count c = {-1, id};
    if (stint_async_call(a, count_work, on_done, &c, NULL, NULL) == 0)
        while (stint_async_pending(a) > 0)
            event_base_loop(base, EVLOOP_ONCE);
    return c.n_wrong;
}

TEST(test_an_asynchronous_handle)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct event_base *base = event_base_new();
    o.url = server.url;
    o.timeout_s = 60;
    stint_async *a = stint_async_open(&o, base, NULL);
    assert_int_equal(count_wrong_async(a, base, ids[0]), 0);
    pid_t pid = fork();
    if (pid == 0 && event_reinit(base) != 0)
        _exit(2);
    assert_both_right(pid, count_wrong_async(a, base, ids[pid == 0]));
    stint_async_close(a);
    event_base_free(base);
}

TEST_MAIN(.up = up, .down = down)
