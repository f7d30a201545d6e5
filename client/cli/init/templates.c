/* SPDX-License-Identifier: MIT */
/* Outside deploy/init, the files work as they are, for a worker.json in a checkout.
 * Three steps fit a file to an application: its lines are chosen, `edits` replaces
 * some of its words, and variables get their values. tests/system/packaging/test_init.sh
 * fails if a file no longer has the words of an edit. */
#include "templates.h"

#include <stdlib.h>
#include <string.h>

#include "carried.h"
#include "cli.h"
#include "err.h"
#include "text/buf.h"

#define TEXT_BYTES_MAX (4 << 20)

struct edit {
    const char *path; /* how the paths of its files begin */
    int languages;
    const char *from, *to;
};

/* At each place of a text, the first row that fits applies. */
static const struct edit edits[] = {
    {"docker/compose", ALL_LANGUAGES, "name: stint\n", "name: @NAME@\n"},
    {"docker/compose", ALL_LANGUAGES, "image: stint\n",
     "image: @NAME@-stint\n"},
    {"docker/compose", ALL_LANGUAGES, "context: ../..", "context: @CONTEXT@"},
    {"docker/compose", APPS, "--config, /etc/stint/worker.json", "\"@SERVE@\""},
    {"docker/compose", CELERY, "    secrets: [worker]\n",
     "    secrets: [worker]\n    env_file: [secrets/celery.env]\n"},
    {"kubernetes/kustomization", ALL_LANGUAGES,
     "newName: stint, newTag: latest",
     "newName: REGISTRY/@NAME@-stint, newTag: \"1\""},
    {"kubernetes/worker.yaml", APPS, "--config=/etc/stint/worker.json",
     "@SERVE@\n            - --concurrency=4"},
    {"kubernetes/worker.yaml", CELERY, "          env:\n",
     "          envFrom:\n            - secretRef: {name: stint-celery}\n      "
     "    env:\n"},
    {"kubernetes/autoscale", CELERY, "group: main", "group: celery"},
    {"kubernetes/autoscale", CELERY, "group_name=main", "group_name=celery"},
    {"kubernetes/autoscale", DJANGO, "group: main", "group: default"},
    {"kubernetes/autoscale", DJANGO, "group_name=main", "group_name=default"},
    {"systemd/", APPS, "/usr/bin/stint", "@PROGRAM@"},
    {"systemd/stint-worker", APPS, "--config /etc/stint/%i.json", "@SERVE@"},
    {"systemd/stint-worker", APPS, "WorkingDirectory=/var/lib/stint",
     "WorkingDirectory=/srv/@NAME@"},
    {"systemd/stint-worker", ALL_LANGUAGES, "%i", "@NAME@"},
    /* Comments and messages name other files. */
    {"", ALL_LANGUAGES, "deploy/docker/", "@DIR@/"},
    {"", ALL_LANGUAGES, "deploy/redis/", "@DIR@/systemd/"},
    {"", ALL_LANGUAGES, "deploy/kubernetes", "@DIR@/kubernetes"},
    {"", ALL_LANGUAGES, "deploy/users", "@DIR@/users"},
};

/* A line that has one of these marks is only for some languages. */
static const struct {
    const char *mark;
    int languages;
} marks[] = {
    {" # for worker.json", PROGRAMS},
    {"@programs@", PROGRAMS},
    {"@python@", PYTHONS},
    {"@node@", NODE},
    {"@celery@", CELERY},
    {"@own@", ALL_LANGUAGES & ~CELERY},
    {"@app@", APPS},
    {"#archive#", ARCHIVE},
};

static void text_add(struct buf *to, const char *text, size_t len)
{
    check(buf_add(to, text, len) == 0);
}

/* Closes the buffer, and returns a copy of its text. */
static char *text_take(struct buf *from)
{
    char *text = text_copy(from->len > 0 ? from->data : "", from->len);
    buf_close(from);
    return text;
}

/* Adds the line without its mark, if it is for the language. */
static void line_choose(struct buf *to, const char *line, int language)
{
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
        const char *mark = strstr(line, marks[i].mark);
        if (mark == NULL)
            continue;
        if (!(marks[i].languages & language))
            return;
        text_add(to, line, (size_t)(mark - line));
        line = mark + strlen(marks[i].mark);
    }
    text_add(to, line, strlen(line));
}

static char *lines_choose(const char *text, int language)
{
    struct buf out;
    buf_init(&out, TEXT_BYTES_MAX);
    for (size_t len; *text != '\0'; text += len) {
        len = strcspn(text, "\n");
        len += text[len] == '\n';
        char *line = text_copy(text, len);
        line_choose(&out, line, language);
        free(line);
    }
    return text_take(&out);
}

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static char *edits_apply(const char *text, const char *path,
                         enum language language, const struct edit *rows,
                         size_t n)
{
    struct buf out;
    buf_init(&out, TEXT_BYTES_MAX);
    while (*text != '\0') {
        const struct edit *e = rows;
        while (e < rows + n &&
               !((e->languages & language) && *text == *e->from &&
                 begins(text, e->from) && begins(path, e->path)))
            e++;
        if (e == rows + n) {
            text_add(&out, text++, 1);
        } else {
            text_add(&out, e->to, strlen(e->to));
            text += strlen(e->from);
        }
    }
    return text_take(&out);
}

char *template_expand(const char *text, const struct application *app)
{
    char program[200];
    snprintf(program, sizeof program, "/srv/%s/%s/stint", app->name,
             app->language == NODE ? "node_modules/.bin" : ".venv/bin");
    const struct edit values[] = {
        {"", ALL_LANGUAGES, "@NAME@", app->name},
        {"", ALL_LANGUAGES, "@SERVE@", app->serve},
        {"", ALL_LANGUAGES, "@DIR@", app->dir},
        {"", ALL_LANGUAGES, "@CONTEXT@", app->context},
        {"", NODE, "@ADD@", app->add},
        {"", ALL_LANGUAGES, "@VERSION@", stint_version()},
        {"", APPS, "@PROGRAM@", program},
        {"", PROGRAMS, "@PROGRAM@", "/usr/bin/stint"},
    };
    return edits_apply(text, "", app->language, values,
                       sizeof values / sizeof *values);
}

char *template_fill(const char *path, const struct application *app)
{
    const struct carried *file = carried_files;
    while (file->path != NULL && strcmp(file->path, path) != 0)
        file++;
    check(file->path != NULL);
    char *chosen = lines_choose((const char *)file->text,
                                (int)app->language | app->extras);
    char *edited = edits_apply(chosen, path, app->language, edits,
                               sizeof edits / sizeof *edits);
    char *text = template_expand(edited, app);
    free(chosen);
    free(edited);
    return text;
}
