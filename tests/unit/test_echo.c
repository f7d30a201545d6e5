/* SPDX-License-Identifier: MIT */
/* The copy of tasks' output: whole lines, bounded, and never in the way. */
#include "../test.h"

#include <event2/event.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bounds.h"
#include "run/base/echo.h"
#include "text/log.h"

struct fixture {
    struct event_base *base;
    struct echo *echo;
    int fds[2];
    struct log log;
    long n_dropped;
};

static void on_log(enum stint_log_level level, const char *line, void *arg)
{
    (void)level;
    ((struct fixture *)arg)->n_dropped +=
        strtol(strstr(line, "dropped=") + strlen("dropped="), NULL, 10);
}

static void setup(struct fixture *f)
{
    *f = (struct fixture){.base = event_base_new(), .log = {on_log, f, NULL}};
    assert_int_equal(pipe(f->fds), 0);
    assert_int_equal(fcntl(f->fds[0], F_SETFL, O_NONBLOCK), 0);
    f->echo = echo_new(f->base, f->fds[1], &f->log, 0);
}

static void teardown(struct fixture *f)
{
    echo_free(f->echo);
    event_base_free(f->base);
    close(f->fds[0]);
    close(f->fds[1]);
}

/* All that the reader can get; free it. */
static char *read_all(struct fixture *f)
{
    struct buf all;
    char data[65536];
    buf_init(&all, 2 * ECHO_BYTES_MAX);
    for (ssize_t n; (n = read(f->fds[0], data, sizeof(data))) > 0;) {
        assert_int_equal(buf_add(&all, data, (size_t)n), 0);
        event_base_loop(f->base, EVLOOP_NONBLOCK);
    }
    return all.len > 0 ? buf_take(&all) : strdup("");
}

static void expect(struct fixture *f, const char *wanted)
{
    char *got = read_all(f);
    assert_string_equal(got, wanted);
    free(got);
}

static void add(struct fixture *f, struct echo_line *line, const char *text)
{
    echo_add(f->echo, line, text, strlen(text));
}

TEST(lines_of_two_writers_do_not_mix)
{
    struct fixture f;
    struct echo_line a = {0}, b = {0};
    setup(&f);
    add(&f, &a, "one ");
    add(&f, &b, "two\n\nthr");
    add(&f, &a, "line\nrest");
    expect(&f, "two\n\none line\n");
    echo_end(f.echo, &b);
    echo_drop(&a);
    expect(&f, "thr\n");
    teardown(&f);
}

TEST(held_lines_wait_for_their_release)
{
    struct fixture f;
    struct echo_line line = {.is_held = 1};
    setup(&f);
    add(&f, &line, "a\nb");
    expect(&f, "");
    echo_release(f.echo, &line);
    add(&f, &line, "c\n");
    expect(&f, "a\nbc\n");
    echo_end(f.echo, &line);
    teardown(&f);
}

TEST(line_over_the_limit_is_split)
{
    struct fixture f;
    struct echo_line line = {0};
    char *text = malloc(ECHO_LINE_BYTES_MAX);
    memset(text, 'x', ECHO_LINE_BYTES_MAX);
    setup(&f);
    echo_add(f.echo, &line, text, ECHO_LINE_BYTES_MAX);
    add(&f, &line, "yz\n");
    char *got = read_all(&f);
    assert_int_equal(strspn(got, "x"), ECHO_LINE_BYTES_MAX);
    assert_string_equal(got + ECHO_LINE_BYTES_MAX, "\nyz\n");
    free(got);
    free(text);
    echo_end(f.echo, &line);
    teardown(&f);
}

TEST(each_line_is_written_or_counted)
{
    enum { LEN = 1000, N = ECHO_BYTES_MAX / LEN + 1000 };
    struct fixture f;
    struct echo_line line = {0};
    char text[LEN];
    memset(text, 'x', LEN);
    text[LEN - 1] = '\n';
    setup(&f);
    for (int i = 0; i < N; i++)
        echo_add(f.echo, &line, text, LEN);
    char *got = read_all(&f);
    assert_in_range(f.n_dropped, 1, 1000);
    assert_int_equal(strlen(got), (N - f.n_dropped) * LEN);
    free(got);
    add(&f, &line, "again\n");
    expect(&f, "again\n");
    echo_end(f.echo, &line);
    teardown(&f);
}

TEST_MAIN(NO_FIXTURES)
