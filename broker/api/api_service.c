/* SPDX-License-Identifier: MIT */
/* The overview, Redis's memory, doctor, fsck, the quarantine and the OpenAPI
 * description. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_groups.h"
#include "api_json.h"
#include "err.h"
#include "http/assets.h"
#include "task/public_json.h"
#include "time/clock.h"

enum { FAULTS_TOLD_MAX = 1000 };

/* ---- The document ---------------------------------------------------------- */

int api_openapi(stint *s, struct http_call *c, struct stint_err *err)
{
    (void)s;
    const struct asset *a = &openapi[0];
    if (*call_base_path(c) == '\0') {
        call_bytes(c, 200, a->type, (const char *)a->bytes, a->len);
        return 0;
    }
    json_t *doc = json_loadb((const char *)a->bytes, a->len, 0, NULL);
    json_object_set_new(doc, "servers",
                        json_pack("[{s:s}]", "url", call_base_path(c)));
    /* call_json would take the fields that it describes for values to hide. */
    char *text = json_dumps(doc, JSON_COMPACT);
    json_decref(doc);
    if (text == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    call_bytes(c, 200, a->type, text, strlen(text));
    free(text);
    return 0;
}

/* ---- Overview -------------------------------------------------------------- */

struct fleet {
    int64_t live, dead, running, concurrency;
};

static int fleet_add(const struct stint_worker_status *w, void *arg)
{
    struct fleet *f = arg;
    if (!strcmp(w->status, "DEAD") || !strcmp(w->status, "KILLED")) {
        f->dead++;
        return 0;
    }
    f->live++;
    f->running += w->running;
    f->concurrency += w->concurrency;
    return 0;
}

int api_overview(stint *s, struct http_call *c, struct stint_err *err)
{
    struct fleet f = {0};
    struct api_groups g;
    if (stint_workers(s, fleet_add, &f, err) ||
        api_groups_look(s, NULL, &g, err))
        return -1;
    json_t *o = json_new_object(), *workers = json_new_object();
    json_put(workers, "live", json_of_number(f.live));
    json_put(workers, "dead", json_of_number(f.dead));
    json_put(workers, "running", json_of_number(f.running));
    json_put(workers, "concurrency", json_of_number(f.concurrency));
    json_put(o, "now", json_of_time(clock_wall_ms()));
    json_put(o, "totals", json_incref(g.totals));
    json_put(o, "workers", workers);
    json_put(o, "groups", json_incref(g.groups));
    if (g.missing)
        json_put(o, "missing", json_incref(g.missing));
    api_groups_free(&g);
    call_json(c, 200, o);
    return 0;
}

int api_memory(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t used_bytes, max_bytes;
    if (stint_memory_use(s, &used_bytes, &max_bytes, err))
        return -1;
    json_t *o = json_new_object();
    json_put(o, "used_bytes", json_of_number(used_bytes));
    json_put(o, "max_bytes", json_of_number(max_bytes));
    call_json(c, 200, o);
    return 0;
}

/* ---- Doctor ---------------------------------------------------------------- */

static int finding_add(const struct stint_finding *f, void *arg)
{
    json_add(arg, finding_json(f));
    return 0;
}

int api_doctor(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t durability;
    int level = 0;
    size_t faults = 0;
    if (!query_number(c, "durability", 0, 3, 0, &durability))
        return 0;
    json_t *findings = json_new_array();
    if (stint_doctor(s, (int)durability, finding_add, findings, &level, &faults,
                     err)) {
        json_decref(findings);
        return -1;
    }
    json_t *o = json_new_object();
    json_put(o, "findings", findings);
    json_put(o, "level", json_of_number(level));
    json_put(o, "faults", json_of_number((int64_t)faults));
    call_json(c, 200, o);
    return 0;
}

/* ---- Fsck ------------------------------------------------------------------ */

struct fsck {
    json_t *faults;
    uint64_t left_out;
};

static void fault_add(const char *group, const char *fault, void *arg)
{
    struct fsck *f = arg;
    if (json_array_size(f->faults) >= FAULTS_TOLD_MAX) {
        f->left_out++;
        return;
    }
    json_t *o = json_new_object();
    json_put(o, "group_name", json_of_text(group));
    json_put(o, "fault", json_of_text(fault));
    json_add(f->faults, o);
}

/* Each step of fsck is bounded, and other calls run in between. The whole takes
 * longer the more keys there are. */
int api_fsck(stint *s, struct http_call *c, struct stint_err *err)
{
    struct fsck f = {0};
    uint64_t checked = 0, faults = 0;
    f.faults = json_new_array();
    if (stint_fsck(s, fault_add, &f, &checked, &faults, err)) {
        json_decref(f.faults);
        return -1;
    }
    json_t *o = json_new_object();
    json_put(o, "faults", f.faults);
    json_put(o, "checked", json_of_number((int64_t)checked));
    json_put(o, "left_out", json_of_number((int64_t)f.left_out));
    call_json(c, 200, o);
    return 0;
}

/* Shows when and why only. The entry itself may hold payloads: `stint fsck
 * --quarantine` prints it. */
static int entry_add(const char *group, const char *name, const char *what,
                     void *arg)
{
    json_t *o = json_new_object();
    json_t *entry = json_loads(what, JSON_ALLOW_NUL, NULL);
    json_t *at = json_object_get(entry, "at");
    json_put(o, "group_name", json_of_text(group));
    json_put(o, "name", json_of_text(name));
    json_put(o, "at", json_of_time((int64_t)json_number_value(at)));
    json_put(o, "why",
             json_of_text(json_string_value(json_object_get(entry, "why"))));
    json_decref(entry);
    json_add(arg, o);
    return json_array_size(arg) >= API_LIMIT_MAX;
}

int api_quarantine(stint *s, struct http_call *c, struct stint_err *err)
{
    json_t *entries = json_new_array();
    int rc = stint_quarantine(s, entry_add, entries, err);
    return api_answer_list(c, rc, "entries", entries);
}
