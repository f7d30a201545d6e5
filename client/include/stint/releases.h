/* SPDX-License-Identifier: MIT */
/* A release is a version of your application's code. A worker is given the name
 * of its release when it starts: see struct stint_worker_options. */
#ifndef STINT_RELEASES_H
#define STINT_RELEASES_H

#include <stint/client.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Releases ------------------------------------------------------------ */

/* The most characters in the name of a release. */
#define STINT_RELEASE_LEN 64

/* Returns the release of a worker, or NULL if the worker has none. Pass the
 * `name` of a worker, or the `worker` of a task, run or event. Such a name ends
 * with + and the release, and the result points into it. */
STINT_API const char *stint_release_of(const char *worker);

/* One release. It is valid during the callback. */
struct stint_release {
    size_t size;
    const char *name;
    /* When its first worker started, in ms since the epoch by Redis's clock. */
    int64_t first_seen_ms;
    /* The live workers that have it. */
    int64_t workers;
    /* Why its last worker that could not load its tasks has ended, or NULL. */
    const char *load_error;
    /* When that was, in ms since the epoch. */
    int64_t load_error_ms;
};

/* Receives one release. Return non-zero to stop. */
typedef int (*stint_release_fn)(const struct stint_release *r, void *arg);

/* Calls `fn` for each of the last 200 releases, the newest first. */
STINT_API STINT_CHECKED int stint_releases(stint *s, stint_release_fn fn,
                                           void *arg, struct stint_err *err);

#ifdef __cplusplus
}
#endif
#endif
