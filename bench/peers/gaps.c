/* SPDX-License-Identifier: MIT */
/* The C library in bench/gaps. gaps_table.py has the protocol. With the
 * argument "work", it is the worker. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <stint/stint.h>

enum { MOST_TASKS = 1000, LINE_BYTES = 1 << 17, WAIT_S = 60 };

static stint *client;
static struct stint_errors errors = STINT_ERRORS_INIT;
static struct stint_err err = STINT_ERR_INIT;

/* The request, and what the last call has got. */
static char function[32], group[32], arg[LINE_BYTES], args[LINE_BYTES + 2];
static const char *ids[MOST_TASKS];
static char queued[MOST_TASKS][STINT_ID_LEN + 1];
static size_t count, n_queued, got;
static struct stint_task_options options;
static struct stint_search_options filter;

static void check(int has_failed)
{
    if (has_failed) {
        fprintf(stderr, "%s\n", err.text);
        exit(1);
    }
}

static void queue(void)
{
    check(stint_queue_task(client, &options, queued[0], &errors, &err));
    n_queued = 1;
}

static void unique(void)
{
    options.unique = "";
    queue();
}

/* `vary` changes the options for each task, and may be NULL. */
static void bulk_varied(void (*vary)(size_t i))
{
    static stint_task *tasks[MOST_TASKS];
    for (size_t i = 0; i < count; i++) {
        if (vary)
            vary(i);
        tasks[i] = stint_task_new(&options, &errors, &err);
        check(!tasks[i]);
    }
    check(stint_queue_tasks(client, tasks, count, &n_queued, NULL, NULL, NULL,
                            &err));
    for (size_t i = 0; i < count; i++) {
        snprintf(queued[i], sizeof queued[i], "%s", stint_task_id(tasks[i]));
        stint_task_free(tasks[i]);
    }
}

static void own_id(size_t i)
{
    static char id[32];
    static size_t n;
    snprintf(id, sizeof id, "order-%zu", n += i + 1);
    options.id = id;
}

static void own_key(size_t i)
{
    static char limits[64];
    snprintf(limits, sizeof limits, "[\"tokens/customer-%zu\"]", i);
    options.limits = limits;
}

static void bulk(void)
{
    bulk_varied(NULL);
}

static void with_ids(void)
{
    bulk_varied(own_id);
}

static void with_keys(void)
{
    bulk_varied(own_key);
}

static void costs(void)
{
    options.limits = "[\"tokens\"]";
    options.costs = "{\"tokens\":5}";
    bulk();
}

static void take(struct stint_status *status)
{
    check(!status);
    stint_status_free(status);
    got = 1;
}

static void status(void)
{
    take(stint_task_status(client, group, ids[0], 0, &err));
}

static void result(void)
{
    take(stint_task_status(client, group, ids[0], STINT_WITH_OUTPUT, &err));
}

static void remote(void)
{
    take(stint_queue_and_wait(client, &options, WAIT_S, queued[0], &errors,
                              &err));
}

static void wait_for_all(void)
{
    size_t n_failed;
    check(stint_wait(client, group, ids, count, WAIT_S, NULL, NULL, &n_failed,
                     &err));
    got = count - n_failed;
}

static void count_result(size_t i, const char *status, const char *result,
                         const char *error, void *unused)
{
    (void)i, (void)status, (void)error, (void)unused;
    got += result != NULL;
}

static void results(void)
{
    check(stint_results(client, group, ids, count, WAIT_S, count_result, NULL,
                        &err));
}

static int count_entry(const struct stint_entry *entry, void *unused)
{
    (void)entry, (void)unused;
    got++;
    return 0;
}

static void follow(void)
{
    struct stint_following at = {0};
    check(stint_follow(client, group, ids[0], &at, WAIT_S, count_entry, NULL,
                       &err));
}

static void send_signal(void)
{
    check(stint_signal_task(client, group, ids[0], arg, NULL, &err) < 0);
    got = 1;
}

static int count_task(const struct stint_status *task, void *unused)
{
    (void)task, (void)unused;
    got++;
    return 0;
}

static void search(void)
{
    char *cursor = NULL;
    uint64_t scanned;
    do {
        char *last = cursor;
        filter.cursor = last;
        check(stint_search(client, &filter, count_task, NULL, &cursor, &scanned,
                           &err));
        free(last);
    } while (cursor);
}

static void act(void)
{
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL;
    o.action = "delete";
    o.filter = &filter;
    do {
        struct stint_acted acted = STINT_ACTED_INIT;
        char *last = cursor;
        o.cursor = last;
        check(stint_act(client, &o, &acted, &cursor, &err));
        got += acted.done;
        free(last);
    } while (cursor);
}

static void why(void)
{
    struct stint_why answer;
    check(stint_why(client, group, ids[count - 1], &answer, &err));
    got = 1;
}

static const struct {
    const char *name;
    void (*make)(void);
} calls[] = {
    {"queue", queue},       {"unique", unique},   {"bulk", bulk},
    {"costs", costs},       {"status", status},   {"result", result},
    {"wait", wait_for_all}, {"follow", follow},   {"signal", send_signal},
    {"search", search},     {"act", act},         {"why", why},
    {"remote", remote},     {"results", results}, {"load", results},
    {"ids", with_ids},      {"keys", with_keys}};
#define N_CALLS (sizeof calls / sizeof *calls)

/* Returns 0 at the end of the input. */
static int read_request(char call[32], size_t *times)
{
    static char words[128], id_line[LINE_BYTES], numbers[2][16];
    if (!fgets(words, sizeof words, stdin) || !fgets(arg, sizeof arg, stdin) ||
        !fgets(id_line, sizeof id_line, stdin) ||
        sscanf(words, "%31s %15s %15s %31s %31s", call, numbers[0], numbers[1],
               function, group) != 5)
        return 0;
    *times = strtoul(numbers[0], NULL, 10);
    count = strtoul(numbers[1], NULL, 10);
    arg[strcspn(arg, "\n")] = '\0';
    snprintf(args, sizeof args, "[%s]", arg);
    for (size_t i = 0; i < MOST_TASKS; i++)
        ids[i] = strtok(i ? NULL : id_line, " \n");
    options = (struct stint_task_options)STINT_TASK_OPTIONS_INIT;
    filter = (struct stint_search_options)STINT_SEARCH_OPTIONS_INIT;
    options.function = filter.function = function;
    options.group_name = filter.group = group;
    options.args = args;
    n_queued = 0;
    puts("ready");
    fflush(stdout);
    return count <= MOST_TASKS && fgets(words, sizeof words, stdin);
}

static void drive(void)
{
    const struct stint_options o = STINT_OPTIONS_INIT;
    char call[32];
    size_t times;
    client = stint_open(&o, &err);
    check(!client);
    printf("{\"functions\":[\"echo\",\"fail\",\"progress\",\"spend\",\"emit\","
           "\"large\"],"
           "\"calls\":[");
    for (size_t i = 0; i < N_CALLS; i++)
        printf("\"%s\"%s", calls[i].name, i + 1 < N_CALLS ? "," : "]}\n");
    while (!fflush(stdout) && read_request(call, &times)) {
        for (size_t i = 0; i < N_CALLS; i++)
            for (size_t k = 0; k < times && !strcmp(call, calls[i].name); k++) {
                got = 0;
                calls[i].make();
            }
        if (!n_queued)
            printf("{\"got\":%zu}\n", got);
        for (size_t i = 0; i < n_queued; i++)
            printf("%s\"%s\"%s", i ? "" : "{\"got\":[", queued[i],
                   i + 1 < n_queued ? "," : "]}\n");
    }
    stint_close(client);
}

/* Returns 40 copies of the only item of a list. */
static int copies_return(stint_run *run, const char *list)
{
    size_t len = strlen(list) - 1;
    char *all = calloc(40 * len + 2, 1);
    if (!all)
        return 1;
    for (size_t i = 0; i < 40; i++) {
        memcpy(all + i * len, list, len + 1);
        all[i * len] = i ? ',' : '[';
    }
    int rc = stint_run_set_result(run, all);
    free(all);
    return rc;
}

static int handle(stint_run *run, void *name)
{
    const char *list = stint_run_args(run);
    int rc = 0;
    if (!strcmp(name, "echo")) {
        char *value = strndup(list + 1, strlen(list) - 2);
        rc = !value || stint_run_set_result(run, value);
        free(value);
    } else if (!strcmp(name, "large")) {
        rc = copies_return(run, list);
    } else if (!strcmp(name, "fail")) {
        stint_run_set_error(run, "on purpose");
        rc = 1;
    } else if (!strcmp(name, "progress")) {
        for (int i = 0; i < 10; i++)
            stint_run_progress(run, 10 * i, NULL);
    } else if (!strcmp(name, "spend")) {
        rc = stint_run_spend(run, "tokens", 7);
    } else {
        for (long n = strtol(list + 1, NULL, 10); n > 0 && !rc; n--)
            rc = stint_run_emit(run, "\"token\"");
    }
    return rc;
}

static void work(void)
{
    static char names[][16] = {"echo",  "fail", "progress",
                               "spend", "emit", "large"};
    struct stint_worker_options o = STINT_WORKER_OPTIONS_INIT;
    const char *groups[] = {"work", NULL};
    o.groups = groups;
    o.concurrency = 32;
    stint_worker *w = stint_worker_new(&o, &err);
    check(!w);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        check(stint_worker_register(w, names[i], handle, names[i], NULL, &err));
    check(stint_worker_run(w, &err));
    stint_worker_free(w);
}

int main(int argc, char **argv)
{
    if (argc > 1 && !strcmp(argv[1], "work"))
        work();
    else
        drive();
    return 0;
}
