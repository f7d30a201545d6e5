/* SPDX-License-Identifier: MIT */
/* Warns if the application queues into another Redis than the worker serves.
 *
 * A child says in its hello what STINT_URL is after the import. That is not
 * enough: the worker sets STINT_URL for its children, and most loaders of .env
 * keep a variable that is set. So a worker that was given no URL also looks at
 * that file. It never takes its URL from there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "stint_worker.h"

#define BLANKS " \t"

/* Returns the value in a line such as `export STINT_URL="…" # why`, and ends it
 * within the line. Returns NULL for any other line. */
static const char *line_url(char *line)
{
    static const char prefix[] = "export ", name[] = "STINT_URL";
    char *at = line + strspn(line, BLANKS);
    if (strncmp(at, prefix, strlen(prefix)) == 0)
        at += strlen(prefix) + strspn(at + strlen(prefix), BLANKS);
    if (strncmp(at, name, strlen(name)) != 0)
        return NULL;
    at += strlen(name) + strspn(at + strlen(name), BLANKS);
    if (*at++ != '=')
        return NULL;
    at += strspn(at, BLANKS "\"'");
    at[strcspn(at, BLANKS "\"'\r\n")] = '\0';
    return at;
}

/* Returns the last STINT_URL in .env, or NULL. The caller frees it. */
static char *env_file_url(void)
{
    struct stat st;
    char *line = NULL, *url = NULL;
    size_t cap = 0;
    if (stat(".env", &st) < 0 || !S_ISREG(st.st_mode))
        return NULL; /* a pipe would block the worker */
    FILE *file = fopen(".env", "re");
    if (file == NULL)
        return NULL;
    while (getline(&line, &cap, file) >= 0) {
        const char *value = line_url(line);
        if (value != NULL) {
            free(url);
            url = strdup(value);
        }
    }
    free(line);
    (void)fclose(file);
    return url;
}

static int is_same_redis(const struct conf *a, const struct conf *b)
{
    return strcmp(a->host, b->host) == 0 && a->port == b->port &&
           strcmp(a->path, b->path) == 0 && a->db == b->db &&
           strcmp(a->master, b->master) == 0;
}

/* Returns 1 if it has warned. A URL that cannot be parsed is not shown, because
 * its password cannot be hidden. */
static int warn_if_other(const stint_worker *sw, const char *url,
                         const char *text)
{
    struct stint_err err = {0};
    struct conf other;
    if (url == NULL || *url == '\0')
        return 0;
    int is_parsed = conf_parse_url(&other, url, &err) == 0;
    if (is_parsed && is_same_redis(&other, &sw->conf))
        return 0;
    log_warn(&sw->log, log_event("url"),
             log_text("application", is_parsed ? other.shown : NULL),
             log_text("redis", sw->conf.shown), log_text("text", text));
    return 1;
}

void other_redis_warn(const stint_worker *sw, const char *child_url)
{
    const char *given =
        sw->url != NULL && *sw->url != '\0' ? sw->url : getenv("STINT_URL");
    if (warn_if_other(sw, child_url,
                      "the application sets STINT_URL, and queues into another "
                      "Redis than this worker serves. Start the worker with "
                      "that STINT_URL") ||
        (given != NULL && *given != '\0'))
        return;
    char *url = env_file_url();
    (void)warn_if_other(sw, url,
                        "an application that loads .env queues into another "
                        "Redis than this worker serves. Start the worker with "
                        "the STINT_URL of that file");
    free(url);
}
