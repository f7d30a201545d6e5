/* SPDX-License-Identifier: MIT */
/* The functions by which programs look at a spool and empty it. */
#include <stdlib.h>

#include "err.h"
#include "sized.h"
#include "spool_replay.h"

static void status_count(struct stint_spool_status *st,
                         const struct spool_cursor *c, uint64_t segment,
                         const char *data, size_t len)
{
    struct spool_frame f;
    size_t at = segment == c->segment ? (size_t)c->offset : 0;
    for (;;)
        switch (spool_next(data, len, &at, &f)) {
        case SPOOL_FRAME:
            st->n_calls++;
            st->n_tasks += f.n_tasks;
            if (f.sent_ms != 0 || (segment == c->segment && f.at < c->sent_to))
                st->n_unsure += f.n_tasks;
            if (st->oldest_ms == 0 || f.queued_ms < st->oldest_ms)
                st->oldest_ms = f.queued_ms;
            break;
        case SPOOL_DAMAGE: st->damaged_bytes += f.len; break;
        default: return;
        }
}

static int status_look(struct spool *sp, struct stint_spool_status *st,
                       struct stint_err *err)
{
    struct spool_list list;
    struct spool_cursor c;
    if (spool_cursor_load(sp, &c, err) == -2 || spool_list(sp, &list, err))
        return -1;
    st->bytes = (uint64_t)list.bytes;
    st->damaged_bytes = (uint64_t)list.damaged_bytes;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < list.n; i++) {
        char *data;
        size_t len;
        struct stint_err why = {0};
        if (list.segments[i] < c.segment)
            continue;
        if (spool_segment_read(sp, list.segments[i], &data, &len, &why)) {
            if (why.code != STINT_NOT_FOUND) /* replayed meanwhile */
                rc = err_set(err, why.code, "%s", why.text);
            continue;
        }
        status_count(st, &c, list.segments[i], data, len);
        free(data);
    }
    for (size_t i = 0; rc == 0 && i < list.n_aside; i++) {
        const struct spool_cursor none = {0};
        char *data;
        size_t len;
        spool_name name;
        spool_aside_name(name, &list.aside[i]);
        int is = spool_file_read(sp, name, &data, &len, err);
        rc = is < 0 ? -1 : 0;
        if (is > 0) {
            status_count(st, &none, 1, data, len);
            free(data);
        }
    }
    spool_list_close(&list);
    int64_t refused = rc == 0 ? spool_refused_count(sp, err) : -1;
    st->n_refused = refused >= 0 ? (uint64_t)refused : 0;
    return refused >= 0 ? 0 : -1;
}

int stint_spool_status(const char *dir, struct stint_spool_status *to,
                       struct stint_err *err)
{
    ERR_OWN(err);
    if (dir == NULL || to == NULL)
        return err_null(err, "dir, st");
    struct stint_spool_status st = STINT_SPOOL_STATUS_INIT;
    if (sized_check(to, "stint_spool_status", err))
        return -1;
    struct spool *sp = spool_open(dir, 0, 0, err);
    if (sp == NULL)
        return -1;
    int rc = status_look(sp, &st, err);
    spool_close(sp);
    if (rc == 0)
        sized_write(to, &st);
    return rc;
}

int stint_spool_replay(stint *s, unsigned flags, stint_progress_fn fn,
                       void *arg, uint64_t *n_queued, uint64_t *n_refused,
                       struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    struct replay r = {.sp = s->spool,
                       .s = s,
                       .until_ms = INT64_MAX,
                       .forced = (flags & STINT_SPOOL_FORCE) != 0,
                       .tries_all = 1,
                       .fn = fn,
                       .arg = arg};
    if (s->spool == NULL)
        return err_set(err, STINT_INVALID, "the handle has no spool");
    struct stint_spool_status st = {.size = sizeof(st)};
    if (status_look(s->spool, &st, err))
        return -1;
    r.total = st.n_tasks;
    int rc = replay_run(&r, s->timeout_ms, err);
    if (n_queued != NULL)
        *n_queued = r.n_queued;
    if (n_refused != NULL)
        *n_refused = r.n_refused;
    if (rc == 1)
        err_set(err, STINT_BUSY, "spool %.100s: another process replays it",
                s->spool->path);
    if (rc == 2)
        err_set(err, r.aside.why.code ? r.aside.why.code : STINT_BUSY,
                "some tasks wait until their group takes them: %.140s",
                r.aside.why.text);
    aside_close(&r.aside);
    return rc != 0 ? -1 : 0;
}
