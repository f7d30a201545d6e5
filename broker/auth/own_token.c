/* SPDX-License-Identifier: MIT */
#include "own_token.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "http/http_limits.h"
#include "secret.h"

/* The file gets its name only when it is complete, and never replaces another,
 * so brokers that start together agree. It has no line feed, because some
 * programs would send that as a part of the token. */
static int token_make(const char *path, struct stint_err *err)
{
    char token[SECRET_TEXT + 1], draft[HOME_PATH_CAP + sizeof(".XXXXXX")];
    snprintf(draft, sizeof(draft), "%s.XXXXXX", path);
    int fd = mkstemp(draft); /* Only its owner can read it. */
    int rc = fd < 0 || secret_make(token) < 0 ||
                     write(fd, token, SECRET_TEXT) != SECRET_TEXT ||
                     fsync(fd) < 0 || (link(draft, path) < 0 && errno != EEXIST)
                 ? err_errno(err, "cannot write %.100s", path)
                 : 0;
    secret_forget(token, sizeof(token));
    if (fd >= 0) {
        close(fd);
        unlink(draft);
    }
    return rc;
}

static int admin_add(struct auth *a, const char *token, struct stint_err *err)
{
    return auth_own(a, OWN_TOKEN_USER, token, err);
}

/* Passes the token in the file `name` to `add`, and makes a missing file. */
static int token_load(struct auth *a, const char *name,
                      int (*add)(struct auth *, const char *,
                                 struct stint_err *),
                      char path[static HOME_PATH_CAP], struct stint_err *err)
{
    if (home_path(path, name, err) < 0 ||
        (access(path, F_OK) < 0 &&
         (home_make(path, err) < 0 || token_make(path, err) < 0)))
        return err_wrap(err, "without --users-file or --token-file, the "
                             "broker needs a file for its token");
    char why[TEXT_FILE_WHY] = "";
    char *text = secret_read(path, AUTH_FILE_MAX, why);
    if (text == NULL)
        return err_set(err, STINT_INVALID, "%.100s: %s", path, why);
    size_t len = strlen(text);
    text[strcspn(text, "\r\n")] = '\0';
    int rc = add(a, text, err);
    secret_forget(text, len);
    free(text);
    return rc < 0 ? err_wrap(err, "%.100s", path) : 0;
}

int own_token_load(struct auth *a, char path[static HOME_PATH_CAP],
                   struct stint_err *err)
{
    struct auth own = {0};
    char metrics_path[HOME_PATH_CAP] = "";
    struct stint_err why = {0};
    if (token_load(&own, "broker-token", admin_add, path, err) < 0)
        return -1;
    /* A broker whose folder is read-only does without this token. */
    if (token_load(&own, "metrics-token", auth_own_metrics, metrics_path,
                   &why) < 0 &&
        access(metrics_path, F_OK) == 0) {
        auth_close(&own);
        return err_set(err, why.code, "%s", why.text);
    }
    auth_close(a);
    *a = own;
    return 0;
}
