/* SPDX-License-Identifier: MIT */
#include "home.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "err.h"

int home_path(char path[static HOME_PATH_CAP], const char *name,
              struct stint_err *err)
{
    const char *own = getenv("STINT_HOME");
    const char *state = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    int n;

    if (own && *own && *own != '/')
        return err_set(err, STINT_SYSTEM,
                       "STINT_HOME must be an absolute path");
    if (own && *own)
        n = snprintf(path, HOME_PATH_CAP, "%s/%s", own, name);
    else if (state && *state == '/')
        n = snprintf(path, HOME_PATH_CAP, "%s/stint/%s", state, name);
    else if (home && *home == '/')
        n = snprintf(path, HOME_PATH_CAP, "%s/.local/state/stint/%s", home,
                     name);
    else
        return err_set(err, STINT_SYSTEM, "set HOME or STINT_HOME");
    if (n < 0 || n >= HOME_PATH_CAP)
        return err_set(err, STINT_SYSTEM,
                       "the path is too long; set STINT_HOME to a short one");
    return 0;
}

int home_make(const char *path, struct stint_err *err)
{
    char dir[HOME_PATH_CAP];

    for (const char *at = strchr(path + 1, '/'); at; at = strchr(at + 1, '/')) {
        snprintf(dir, sizeof(dir), "%.*s", (int)(at - path), path);
        if (mkdir(dir, 0700) && errno != EEXIST)
            return err_errno(err, "cannot make %.100s", dir);
    }
    return 0;
}
