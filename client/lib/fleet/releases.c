/* SPDX-License-Identifier: MIT */
/* The releases of the fleet. A worker's release is the end of its name. Redis
 * stores that name with each run, so runs need no field for the release. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/client.h"
#include "load_errors.h"

enum { RELEASES_MAX = 200, FIRST_ROW = 4, ROW = 2 };

struct releases {
    struct stint_release at[RELEASES_MAX];
    char *load_errors[RELEASES_MAX]; /* owned */
    size_t n;
    int lacks_memory;
};

const char *stint_release_of(const char *worker)
{
    const char *plus = worker != NULL ? strchr(worker, '+') : NULL;
    return plus != NULL ? plus + 1 : NULL;
}

static int worker_count(const struct stint_worker_status *w, void *arg)
{
    struct releases *all = arg;
    const char *release = stint_release_of(w->name);
    if (release == NULL || strcmp(w->status, "DEAD") == 0)
        return 0;
    for (size_t i = 0; i < all->n; i++)
        all->at[i].workers += strcmp(all->at[i].name, release) == 0;
    return 0;
}

static void load_error_keep(const struct load_error *e, void *arg)
{
    struct releases *all = arg;
    for (size_t i = 0; e->release != NULL && i < all->n; i++) {
        struct stint_release *r = &all->at[i];
        if (strcmp(r->name, e->release) != 0 || r->load_error_ms > e->at_ms)
            continue;
        free(all->load_errors[i]);
        r->load_error = all->load_errors[i] = strdup(e->text);
        r->load_error_ms = e->at_ms;
        all->lacks_memory |= r->load_error == NULL;
    }
}

int stint_releases(stint *s, stint_release_fn fn, void *arg,
                   struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct releases all = {0};
    size_t len;
    struct redisReply *r = client_fleet(s, "releases", "", err);
    if (r == NULL)
        return -1;
    for (size_t i = FIRST_ROW; i + ROW <= reply_n(r) && all.n < RELEASES_MAX;
         i += ROW)
        all.at[all.n++] =
            (struct stint_release){.size = sizeof(*all.at),
                                   .name = reply_str(r, i, &len),
                                   .first_seen_ms = reply_i64(r, i + 1)};
    int rc = all.n > 0 ? stint_workers(s, worker_count, &all, err) : 0;
    if (rc == 0 && all.n > 0)
        rc = load_errors_each(s, load_error_keep, &all, err);
    if (rc == 0 && all.lacks_memory)
        rc = err_set(err, STINT_NOMEM, "out of memory");
    for (size_t i = 0; rc == 0 && i < all.n; i++)
        if (fn(&all.at[i], arg) != 0)
            break;
    for (size_t i = 0; i < all.n; i++)
        free(all.load_errors[i]);
    client_reply_free(r);
    return rc;
}
