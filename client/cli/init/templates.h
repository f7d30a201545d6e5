/* SPDX-License-Identifier: MIT */
/* Fits the files of deploy/ to one application. */
#ifndef STINT_CLI_TEMPLATES_H
#define STINT_CLI_TEMPLATES_H

#include <stddef.h>

/* What a worker serves. Tables hold sets of these. */
enum language {
    PROGRAMS = 1, /* those of a worker.json */
    PYTHON = 2,
    NODE = 4,
    CELERY = 8,
    DJANGO = 16,
    PYTHONS = PYTHON | CELERY | DJANGO,
    APPS = PYTHONS | NODE,
    ALL_LANGUAGES = PROGRAMS | APPS,
    ARCHIVE = 32 /* In a table, this stands for any language with --archive. */
};

/* None of its texts but `add` needs quotes in YAML, JSON, a unit or a shell. */
struct application {
    enum language language;
    const char *name;    /* for images, services and folders */
    const char *serve;   /* the worker's option, such as --python=tasks */
    const char *dir;     /* the way from the application to the files */
    const char *context; /* the way back */
    const char *add;     /* what stands before an archive to install it */
    int extras;          /* ARCHIVE or 0 */
};

/* Returns the text of deploy/PATH for the application. Free it. */
char *template_fill(const char *path, const struct application *app);
/* Returns the text with the values of @NAME@ and its like. Free it. */
char *template_expand(const char *text, const struct application *app);

#endif
