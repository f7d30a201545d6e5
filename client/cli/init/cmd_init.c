/* SPDX-License-Identifier: MIT */
/* stint init: writes the files that take an application to production. */
#include "cli.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "templates.h"

const char cmd_init_usage[] =
    "usage: stint init compose|kubernetes|systemd|monitoring [options]\n"
    "\n"
    "Writes the files that run the application of this directory in\n"
    "production, and prints the next steps. It overwrites nothing. If a file\n"
    "exists with other content, it stays, and the exit status is 1.\n"
    "For an image, it adds two lines to .dockerignore.\n"
    "\n"
    "  --dir DIR         Write into this directory. Default: deploy-stint.\n"
    "  --archive         Add a service that runs stint archive.\n"
    "  --python MODULE   The worker serves this Python module.\n"
    "  --node FILE       The worker serves this JavaScript module.\n"
    "  --django          The worker serves this Django project.\n"
    "  --celery APP      The worker serves this Celery application.\n"
    "\n"
    "Without one of the last four, it serves the programs of a worker.json.\n";

enum kind {
    COMPOSE = 1,
    KUBERNETES = 2,
    SYSTEMD = 4,
    MONITORING = 8,
    IMAGES = COMPOSE | KUBERNETES
};

static const struct kind_row {
    const char *word;
    enum kind kind;
    const char *steps[2]; /* files below deploy/; the second may be NULL */
} kinds[] = {
    {"compose", COMPOSE, {"init/image.txt", "init/compose.txt"}},
    {"kubernetes", KUBERNETES, {"init/image.txt", "init/kubernetes.txt"}},
    {"systemd", SYSTEMD, {"init/systemd.txt"}},
    {"monitoring", MONITORING, {"init/monitoring.txt"}},
};

static const struct file {
    int kinds, languages;
    const char *from; /* below deploy/ */
    const char *to;   /* below --dir; NULL: the same */
} files[] = {
    {IMAGES, PYTHONS, "init/Dockerfile.python", "Dockerfile"},
    {IMAGES, NODE, "init/Dockerfile.node", "Dockerfile"},
    {IMAGES, PROGRAMS, "init/Dockerfile.programs", "Dockerfile"},
    {IMAGES, ALL_LANGUAGES, "init/gitignore", "secrets/.gitignore"},
    {IMAGES, ALL_LANGUAGES, "docker/secrets-for-compose",
     "secrets-for-compose"},
    {IMAGES | SYSTEMD, ALL_LANGUAGES, "users", NULL},
    {IMAGES | SYSTEMD, ALL_LANGUAGES, "users.acl", NULL},
    {COMPOSE | SYSTEMD, PROGRAMS, "docker/worker.json", "worker.json"},
    {COMPOSE, ALL_LANGUAGES, "docker/compose.yaml", "compose.yaml"},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/kustomization.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/namespace.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/settings.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/redis.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/library.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/worker.yaml", NULL},
    {KUBERNETES, PROGRAMS, "kubernetes/worker-config.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/broker.yaml", NULL},
    {KUBERNETES, ARCHIVE, "kubernetes/archiver.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/autoscale-hpa.yaml", NULL},
    {KUBERNETES, ALL_LANGUAGES, "kubernetes/autoscale-keda.yaml", NULL},
    {SYSTEMD, ALL_LANGUAGES, "systemd/stint-worker@.service",
     "systemd/@NAME@-worker.service"},
    {SYSTEMD, ALL_LANGUAGES, "systemd/stint-broker.service", NULL},
    {SYSTEMD, ARCHIVE, "systemd/stint-archiver.service", NULL},
    {SYSTEMD, ALL_LANGUAGES, "systemd/stint.sysusers", NULL},
    {SYSTEMD, ALL_LANGUAGES, "systemd/stint.tmpfiles", NULL},
    {SYSTEMD, ALL_LANGUAGES, "redis/redis.conf", "systemd/redis.conf"},
    {MONITORING, ALL_LANGUAGES, "prometheus/prometheus.yml",
     "monitoring/prometheus.yml"},
    {MONITORING, ALL_LANGUAGES, "prometheus/alerts.yaml",
     "monitoring/alerts.yaml"},
    {MONITORING, ALL_LANGUAGES, "prometheus/schedules.yaml",
     "monitoring/schedules.yaml"},
    {MONITORING, ALL_LANGUAGES, "grafana/stint.json",
     "monitoring/grafana.json"},
    {MONITORING, ALL_LANGUAGES, "init/monitoring.yaml",
     "monitoring/kustomization.yaml"},
    {MONITORING, ALL_LANGUAGES, "kubernetes/servicemonitor.yaml",
     "monitoring/servicemonitor.yaml"},
    {MONITORING, ALL_LANGUAGES, "prometheusrule.yaml",
     "monitoring/prometheusrule.yaml"},
};

/* ---- Names and paths ----------------------------------------------------- */

#define PLAIN "letters, digits and _ . / : , + -"
enum { APP_NAME_CAP = 41 };

static bool is_plain(const char *text)
{
    for (const char *c = text; *c != '\0'; c++)
        if (!isalnum((unsigned char)*c) && strchr("_./:,+-", *c) == NULL)
            return false;
    return *text != '\0' && *text != '-' && strlen(text) < NAME_MAX;
}

/* Makes a name of the last part of a path, as Docker and systemd allow it. */
static const char *name_make(const char *path, char name[static APP_NAME_CAP])
{
    size_t n = 0;
    for (const char *c = strrchr(path, '/'); *c != '\0' && n + 1 < APP_NAME_CAP;
         c++)
        if (isalnum((unsigned char)*c))
            name[n++] = (char)tolower((unsigned char)*c);
        else if (n > 0 && name[n - 1] != '-')
            name[n++] = '-';
    name[n - (n > 0 && name[n - 1] == '-')] = '\0';
    return n > 0 ? name : "app";
}

/* Writes the relative path from one folder to another. Both are real paths. */
static void way_find(const char *from, const char *to,
                     char way[static PATH_MAX])
{
    size_t n = 0;
    for (;;) {
        from += *from == '/';
        to += *to == '/';
        size_t len = strcspn(from, "/");
        if (len == 0 || len != strcspn(to, "/") || strncmp(from, to, len) != 0)
            break;
        from += len;
        to += len;
    }
    for (; *from != '\0' && n + sizeof "../" < PATH_MAX; from += *from == '/') {
        n += (size_t)snprintf(way + n, PATH_MAX - n, "../");
        from += strcspn(from, "/");
    }
    snprintf(way + n, PATH_MAX - n, "%s", n == 0 && *to == '\0' ? "." : to);
    if (n > 0 && *to == '\0')
        way[n - 1] = '\0';
}

/* ---- Writing ------------------------------------------------------------- */

#define DOCKERIGNORE ".dockerignore"

/* Makes each folder of the path that a slash follows. If one cannot be made, the
 * next use of the path says why. */
static void folders_make(char *path)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        (void)mkdir(path, 0777);
        *slash = '/';
    }
}

static bool file_has(const char *path, const char *text)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    while (*text != '\0' && fgetc(file) == (unsigned char)*text)
        text++;
    bool is_same = *text == '\0' && fgetc(file) == EOF;
    fclose(file);
    return is_same;
}

/* Returns what has become of the file, or NULL after a message. */
static const char *file_write(char *path, const char *text)
{
    folders_make(path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                  strncmp(text, "#!", 2) == 0 ? 0777 : 0666);
    if (fd < 0 && errno == EEXIST) {
        if (file_has(path, text))
            return "unchanged";
        message("%s exists with other content, and stays. To compare the two, "
                "use another --dir",
                path);
        return NULL;
    }
    bool is_written = fd >= 0 && dprintf(fd, "%s", text) >= 0;
    if (fd >= 0 && close(fd) == 0 && is_written)
        return "written";
    message("%s: %s", path, strerror(errno));
    if (fd >= 0)
        unlink(path);
    return NULL;
}

static bool file_has_line(FILE *file, const char *wanted)
{
    char line[PATH_MAX + 16];
    if (fseek(file, 0, SEEK_SET) != 0)
        return false;
    while (fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\r\n")] = '\0';
        if (strcmp(line, wanted) == 0)
            return true;
    }
    return false;
}

/* Keeps the passwords out of every image of the application, also out of those of
 * its own Dockerfiles, and lets Stint's package in. An ignore file beside our
 * Dockerfile would replace the application's. Returns as file_write does. */
static const char *dockerignore_extend(const struct application *app)
{
    char *secrets = template_expand("@DIR@/secrets", app);
    const char *lines[] = {secrets, "!vendor-stint"}, *outcome = "unchanged";
    FILE *file = fopen(DOCKERIGNORE, "a+e");
    bool has_failed = file == NULL;
    for (size_t i = 0; !has_failed && i < sizeof lines / sizeof *lines; i++) {
        if (file_has_line(file, lines[i]))
            continue;
        bool is_in_line = fseek(file, -1, SEEK_END) == 0 && fgetc(file) != '\n';
        has_failed =
            fseek(file, 0, SEEK_END) != 0 ||
            fprintf(file, "%s%s\n", is_in_line ? "\n" : "", lines[i]) < 0 ||
            fflush(file) != 0;
        outcome = "extended";
    }
    if (has_failed)
        message(DOCKERIGNORE ": %s", strerror(errno));
    if (file != NULL)
        fclose(file);
    free(secrets);
    return has_failed ? NULL : outcome;
}

/* Puts what has become of each file into `done`. Returns the exit status. */
static int files_write(enum kind kind, const struct application *app,
                       json_t *done)
{
    int status = EXIT_DONE;
    for (const struct file *f = files; f < files + sizeof files / sizeof *files;
         f++) {
        if (!(f->kinds & kind) ||
            !(f->languages & ((int)app->language | app->extras)))
            continue;
        char pattern[100];
        snprintf(pattern, sizeof pattern, "@DIR@/%s", f->to ? f->to : f->from);
        char *path = template_expand(pattern, app);
        char *text = template_fill(f->from, app);
        const char *outcome = file_write(path, text);
        if (outcome == NULL)
            status = EXIT_FAILED;
        else
            json_put(done, path, json_of_text(outcome));
        free(path);
        free(text);
    }
    /* Docker sees nothing outside the application's folder. */
    if (!(kind & IMAGES) || !strcmp(app->dir, "..") ||
        !strncmp(app->dir, "../", 3))
        return status;
    const char *outcome = dockerignore_extend(app);
    if (outcome == NULL)
        return EXIT_FAILED;
    json_put(done, DOCKERIGNORE, json_of_text(outcome));
    return status;
}

static int kind_write(const struct kind_row *k, const struct application *app,
                      bool is_json)
{
    json_t *done = json_new_object(), *outcome;
    int status = files_write(k->kind, app, done);
    char *first = template_fill(k->steps[0], app);
    char *second = k->steps[1] ? template_fill(k->steps[1], app) : NULL;
    json_t *steps = json_sprintf("%s%s", first, second ? second : "");
    if (is_json) {
        json_print(json_pack("{s:O, s:O}", "files", done, "steps", steps));
    } else {
        const char *path;
        json_object_foreach (done, path, outcome)
            printf("%-9s  %s\n", json_string_value(outcome), path);
        printf("\n%s", json_string_value(steps));
    }
    json_decref(done);
    json_decref(steps);
    free(first);
    free(second);
    return status;
}

/* ---- The command --------------------------------------------------------- */

struct given {
    const char *dir, *python, *node, *celery;
    int django, archive;
};

/* Returns how the application's package manager installs an archive. */
static const char *add_command_find(void)
{
    return access("pnpm-lock.yaml", F_OK) == 0 ? "pnpm add "
           : access("yarn.lock", F_OK) == 0    ? "yarn add stint@file:"
                                               : "npm install ";
}

/* Returns -1 if the options are right, or else the exit status. */
static int given_check(const struct command *c, const struct given *g)
{
    const char *texts[] = {g->dir, g->python, g->node, g->celery};
    if ((g->python != NULL) + (g->node != NULL) + (g->celery != NULL) +
            (g->django != 0) >
        1)
        return usage_fail(
            c, "give only one of --python, --node, --django and --celery");
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (texts[i] != NULL && !is_plain(texts[i]))
            return usage_fail(c, "\"%s\": use only " PLAIN, texts[i]);
    if (g->node != NULL && (g->node[0] == '/' || !strncmp(g->node, "../", 3)))
        return usage_fail(c, "--node: give a path within this directory, "
                             "because only that is deployed");
    return -1;
}

static int init_run(const struct command *c, const struct kind_row *k,
                    const struct given *g, bool is_json)
{
    char here[PATH_MAX], there[PATH_MAX], dir[PATH_MAX], context[PATH_MAX];
    char name[APP_NAME_CAP], serve[NAME_MAX + 16];
    snprintf(dir, sizeof dir, "%s/", g->dir);
    folders_make(dir);
    if (realpath(".", here) == NULL || realpath(dir, there) == NULL) {
        message("%s: %s", g->dir, strerror(errno));
        return EXIT_FAILED;
    }
    way_find(here, there, dir);
    way_find(there, here, context);
    if (!is_plain(dir) || !is_plain(context))
        return usage_fail(c,
                          "--dir: the way there and back may have only " PLAIN);
    struct application app = {
        PROGRAMS, name_make(here, name), "--config=/etc/stint/worker.json", dir,
        context,  add_command_find(),    g->archive ? ARCHIVE : 0};
    const struct {
        enum language language;
        const char *option, *value;
    } apps[] = {{PYTHON, "python", g->python},
                {NODE, "node", g->node},
                {CELERY, "celery", g->celery}};
    for (size_t i = 0; i < sizeof apps / sizeof *apps; i++) {
        if (apps[i].value == NULL)
            continue;
        snprintf(serve, sizeof serve, "--%s=%s", apps[i].option, apps[i].value);
        app.language = apps[i].language;
        app.serve = serve;
    }
    if (g->django) {
        app.language = DJANGO;
        app.serve = "--django";
    }
    return kind_write(k, &app, is_json);
}

static const struct kind_row *kind_find(const struct words *words)
{
    for (size_t i = 0; words->n == 1 && i < sizeof kinds / sizeof *kinds; i++)
        if (!strcmp(kinds[i].word, words->at[0]))
            return &kinds[i];
    return NULL;
}

int cmd_init_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    /* With its hyphen, setuptools does not take the folder for a package. The
     * same holds for vendor-stint. */
    struct given g = {.dir = "deploy-stint"};
    const struct option_row rows[] = {
        {"dir", OPTION_TEXT, &g.dir},
        {"python", OPTION_LIST, &g.python},
        {"node", OPTION_TEXT, &g.node},
        {"django", OPTION_FLAG, &g.django},
        {"celery", OPTION_TEXT, &g.celery},
        {"archive", OPTION_FLAG, &g.archive},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    const struct kind_row *k = kind_find(&common.words);
    if (status < 0)
        status = given_check(c, &g);
    if (status < 0)
        status = k != NULL ? init_run(c, k, &g, common.json)
                           : usage_fail(c, "init needs one word: compose, "
                                           "kubernetes, systemd or monitoring");
    words_free(&common.words);
    return status;
}
