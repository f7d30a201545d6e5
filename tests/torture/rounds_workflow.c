/* SPDX-License-Identifier: MIT */
/* The workflow of a round, as a program that speaks worker/PROTOCOL.md. Its first
 * step stores a stamp that no other run would store. It then sleeps, waits for a
 * signal, and calls the next task of the round with the stamp as an argument. It
 * returns its own arguments, as all tasks of a round do. */
#include <arpa/inet.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rounds.h"

struct flow {
    FILE *in, *out;
    stint *s;
    const char *run;
    json_t *task;  /* borrowed */
    json_t *steps; /* name -> step; owned */
    char caller[300];
    int is_locked; /* the worker lacks the key of a step */
};

static const char *text_of(const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));
    return text != NULL ? text : "";
}

static int has(const json_t *o, const char *key, const char *text)
{
    return strcmp(text_of(o, key), text) == 0;
}

/* ---- Frames -------------------------------------------------------------- */

/* Takes the reference to the frame. */
static void frame_write(struct flow *f, json_t *frame)
{
    char *text = json_dumps(frame, JSON_COMPACT);
    if (text == NULL)
        abort();
    uint32_t len = htonl((uint32_t)strlen(text));
    if (fwrite(&len, 4, 1, f->out) != 1 || fputs(text, f->out) < 0 ||
        fflush(f->out) != 0)
        _Exit(0);
    free(text);
    json_decref(frame);
}

/* Returns the next frame of that type, and answers pings meanwhile. */
static json_t *frame_read(struct flow *f, const char *type)
{
    for (;;) {
        char text[16384];
        uint32_t len;
        if (fread(&len, 4, 1, f->in) != 1 || ntohl(len) > sizeof(text) ||
            fread(text, ntohl(len), 1, f->in) != 1)
            _Exit(0);
        json_t *frame = json_loadb(text, ntohl(len), 0, NULL);
        if (has(frame, "type", "exit"))
            _Exit(0);
        if (has(frame, "type", "ping"))
            frame_write(f, json_pack("{sssO}", "type", "pong", "n",
                                     json_object_get(frame, "n")));
        int is_ours = f->run != NULL && has(frame, "run", f->run);
        if (has(frame, "type", type) ? is_ours || f->run == NULL
                                     : is_ours && has(frame, "type", "cancel"))
            return frame;
        json_decref(frame);
    }
}

/* Sends a step, with the reference to its value and children, which may be NULL.
 * Returns 1 if it is stored. The journal then has it, or has what was loaded. */
static int ask(struct flow *f, const char *op, const char *name,
               const char *detail, json_t *value, json_t *children)
{
    frame_write(f, json_pack("{sssssisssssssO*so*}", "type", "step", "run",
                             f->run, "n", 0, "op", op, "name", name, "detail",
                             detail, "value", value, "children", children));
    json_t *answer = frame_read(f, "stepped"), *step;
    size_t i;
    json_array_foreach (json_object_get(answer, "steps"), i, step)
        json_object_set(f->steps, text_of(step, "name"), step);
    if ((step = json_object_get(answer, "step")) != NULL) {
        json_object_update_missing(step, value);
        json_object_set(f->steps, name, step);
        snprintf(f->caller, sizeof(f->caller), "%s", text_of(answer, "caller"));
    }
    int is_stored = step != NULL || json_object_get(answer, "steps") != NULL;
    f->is_locked |= has(answer, "code", "LOCKED");
    json_decref(answer);
    json_decref(value);
    return is_stored;
}

/* ---- The function. Each part returns 1 if the workflow may go on ---------- */

static int is_done(const struct flow *f, const char *name)
{
    return has(json_object_get(f->steps, name), "status", "COMPLETED");
}

static const json_t *result_of(const struct flow *f, const char *name)
{
    return json_object_get(json_object_get(f->steps, name), "result");
}

static int pass(struct flow *f, const char *op, const char *name,
                const char *detail, json_t *value)
{
    if (!is_done(f, name))
        return ask(f, op, name, detail, value, NULL) && is_done(f, name);
    json_decref(value);
    return 1;
}

static int child_queue(struct flow *f, const char *id)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_err err = {0};
    char args[100];
    snprintf(args, sizeof(args), "[%s,\"%s\"]", id,
             json_string_value(result_of(f, "stamp")));
    o.id = id;
    o.function = "echo";
    o.group_name = ROUNDS_GROUP;
    o.args = args;
    o.caller = f->caller;
    o.max_crashes = 1000;
    o.result_ttl_s = 30 * 86400; /* the clock jumps */
    stint_task *task = stint_task_new(&o, NULL, &err);
    int rc = task == NULL || stint_queue_tasks_again(f->s, &task, 1, NULL, NULL,
                                                     NULL, NULL, &err);
    stint_task_free(task);
    return rc == 0 || err.code == STINT_EXISTS;
}

/* Every run queues the child again, in case Redis has lost it. */
static int call(struct flow *f)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    char id[24], ref[40];
    snprintf(id, sizeof(id), "%ld",
             strtol(text_of(f->task, "id"), NULL, 10) + 1);
    snprintf(ref, sizeof(ref), ROUNDS_GROUP "/%s", id);
    o.url = getenv("STINT_URL");
    f->s = f->s != NULL ? f->s : stint_open(&o, NULL);
    if (f->s == NULL || !ask(f, "call", "child", "", NULL, NULL) ||
        !child_queue(f, id) ||
        !ask(f, "part", "child#ids0", "", NULL, json_pack("[s]", ref)))
        return 0;
    struct stint_status *t = stint_task_status(f->s, ROUNDS_GROUP, id, 0, NULL);
    int has_ended = t != NULL && strchr("QAR", *t->status) == NULL;
    stint_status_free(t);
    if (!has_ended)
        ask(f, "join", "child", "", NULL, json_pack("[s]", ref));
    return has_ended && pass(f, "complete", "child", "0", NULL);
}

static int function(struct flow *f)
{
    json_t *stamp = json_sprintf(ROUNDS_SECRET " %s", f->run);
    int goes_on =
        (json_object_get(f->task, "workflow") == NULL ||
         ask(f, "load", "", "", NULL, NULL)) &&
        pass(f, "complete", "stamp", "0", json_pack("{sO}", "result", stamp));
    json_decref(stamp);
    return goes_on && pass(f, "sleep", "rest", "+50", NULL) &&
           pass(f, "signal", ROUNDS_SIGNAL, "", NULL) &&
           (is_done(f, "child") || call(f));
}

int main(void)
{
    const char *fd = getenv("STINT_CHILD_FD");
    int n = fd != NULL ? (int)strtol(fd, NULL, 10) : -1;
    struct flow f = {.in = fdopen(n, "r"), .out = fdopen(n, "w")};
    if (f.in == NULL || f.out == NULL)
        return 64;
    frame_write(&f, json_pack("{sssi}", "type", "hello", "protocol", 1));
    for (;;) {
        f.run = NULL;
        json_t *frame = frame_read(&f, "run");
        f.run = text_of(frame, "run");
        f.task = json_object_get(frame, "task");
        f.steps = json_object();
        f.is_locked = 0;
        /* After any other trouble it pauses, and is due again at once. */
        json_t *end =
            function(&f)  ? json_pack("{sssO}", "type", "done", "result",
                                      json_object_get(f.task, "args"))
            : f.is_locked ? json_pack("{ssss}", "type", "failed", "error",
                                      "a key is missing")
                          : json_pack("{sssb}", "type", "again", "workflow", 1);
        json_object_set_new(end, "run", json_string(f.run));
        frame_write(&f, end);
        json_decref(f.steps);
        json_decref(frame);
    }
}
