/* SPDX-License-Identifier: MIT */
/* Measures calls of the rules on large tasks, by the work that they do: commands,
 * bytes and instructions of Lua are counted in the server in memory, which runs
 * the same rules. So the result is the same on every machine and in every run. The
 * sum stands for the microseconds that a redis-server needs; see work_us. */
#ifndef STINT_TESTS_BOUNDED_H
#define STINT_TESTS_BOUNDED_H

#include <hiredis/hiredis.h>

#include "../test.h"

#define BOUND_US 5000 /* a call may take */
#define G        "{stint:main}"
#define MIB      (1 << 20)
#define KIB      (1 << 10)
#define LARGEST  (MIB - 144) /* as large as a task may be */

int bounded_up(void **state); /* for the program: the server, the library */
int bounded_down(void **state);
/* Empties the server; w1 has a lease. */
void bounded_begin(void);

/* A script of the test's own; arguments may be NULL at the end. */
void eval(const char *script, const char *a, const char *b);

/* So many tasks ID1, ID2… with a record of that status (_ is a blank) and a payload
 * and an outcome of so many bytes. */
struct some {
    const char *id;
    int n;
    const char *record, *set;
    int payload, outcome;
};
void make(struct some t);
#define COMPLETED "COMPLETED_5_t_w1_NOW_NOW_NOW"
#define FAILED    "FAILED_5_t_w1_NOW_NOW_NOW_failed=1"
#define RUNNING   "RUNNING_5_t_w1_NOW_NOW_0"
#define ASSIGNED  "ASSIGNED_5_t_w1_NOW_0_0"
/* So many workers with a task each, and as many functions that nobody knows with
 * one, too. */
void make_places(const char *n);
/* Task k1, which waits for 1,000. */
void make_parents(void);

/* One call; its work, µs. Its reply stays until the next. */
double call(const char *verb, int n, const char *const *args);
#define CALL(verb, ...)                                                        \
    call(verb, (int)(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *)),  \
         (const char *const[]){__VA_ARGS__})
extern const redisReply *last;

/* Tells of it. is_known: it is longer than it may be, and that is known. 1: it is
 * not as it should be. */
int judge(const char *verb, const char *what, double us, int is_known);

#endif
