/* SPDX-License-Identifier: MIT */
/* A small parser of long options, driven by tables. */
#include "cli.h"
#include "typed_time.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "service_url.h"
#include "text/word_distance.h"
#include "time/sheet_time.h"

void words_add(struct words *w, const char *word)
{
    if (w->n == w->room) {
        w->room = w->room ? 2 * w->room : 8;
        w->at = memory_grow(w->at, w->room, sizeof *w->at);
    }
    w->at[w->n++] = word;
}

void words_free(struct words *w)
{
    free(w->at);
    memset(w, 0, sizeof *w);
}

void words_split(const struct words *given, struct words *copies)
{
    for (size_t i = 0; i < given->n; i++) {
        const char *p = given->at[i];
        for (;;) {
            p += strspn(p, " ");
            size_t len = strcspn(p, ",");
            words_add(copies, text_copy(p, len));
            if (!p[len])
                break;
            p += len + 1;
        }
    }
}

void words_free_copies(struct words *copies)
{
    for (size_t i = 0; i < copies->n; i++)
        free((void *)(uintptr_t)copies->at[i]);
    words_free(copies);
}

size_t item_len(const char *list, const char *between, bool is_limit)
{
    static const char name[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                               "abcdefghijklmnopqrstuvwxyz_.-";
    size_t len = strcspn(list, between);
    while (is_limit && list[len] && memchr(list, '/', len)) {
        const char *next = list + len + strspn(list + len, between);
        char after = next[strspn(next, name)];
        if (!after || (after == '/' && *next != '/') || strchr(between, after))
            break;
        len = (size_t)(next - list) + strcspn(next, between);
    }
    return len;
}

bool number_parse(const char *text, double *number)
{
    if (!*text || strspn(text, "+-.0123456789eE") != strlen(text))
        return false;
    char *end;
    double x = strtod(text, &end);
    if (*end || end == text || !isfinite(x))
        return false;
    *number = x;
    return true;
}

bool count_parse(const char *text, int64_t *count)
{
    size_t sign = *text == '-' || *text == '+';
    size_t digits = strspn(text + sign, "0123456789");
    if (!digits || text[sign + digits])
        return false;
    errno = 0;
    long long x = strtoll(text, NULL, 10);
    if (errno)
        return false;
    *count = x;
    return true;
}

int usage_fail(const struct command *c, const char *format, ...)
{
    char text[400];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    message("%s", text);
    message("see stint %s --help", c->name);
    return EXIT_USAGE;
}

static bool option_store(const struct option_row *row, const char *value)
{
    switch (row->kind) {
    case OPTION_FLAG: *(int *)row->to = 1; return true;
    case OPTION_MAYBE:
    case OPTION_LIST:
    case OPTION_FILTER:
    case OPTION_TEXT:
    case OPTION_TIME: *(const char **)row->to = value; return true;
    case OPTION_NUMBER: return number_parse(value, row->to);
    case OPTION_COUNT: return count_parse(value, row->to);
    case OPTION_WORDS: words_add(row->to, value); return true;
    }
    return false;
}

/* The names that an option has in the packages, HTTP or worker.json, where they
 * differ. A synonym with is_list matches only an option that takes a list, and
 * never a count or a filter. */
static const struct {
    const char *given, *name;
    bool is_list;
} synonyms[] = {
    {"group", "group-name", false}, {"group-name", "group", false},
    {"since", "from", false},       {"groups", "group", true},
    {"limits", "limit", true},      {"tags", "tag", true},
    {"costs", "cost", true},
};

/* Compares a name with the first len bytes of `given`, which may spell it as
 * start-time, start_time or startTime. */
static bool name_matches(const char *name, const char *given, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char c = given[i];
        if (isupper(c) && *name++ != '-')
            return false;
        if (*name++ != (c == '_' ? '-' : tolower(c)))
            return false;
    }
    return *name == '\0';
}

static const struct option_row *option_find(const struct option_row *rows,
                                            size_t n, const char *name,
                                            size_t len)
{
    for (size_t i = 0; i < n; i++)
        if (name_matches(rows[i].name, name, len))
            return &rows[i];
    return NULL;
}

static const struct option_row *option_synonym(const struct option_row *rows,
                                               size_t n, const char *name,
                                               size_t len)
{
    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++) {
        const char *own = synonyms[i].name;
        const struct option_row *row = option_find(rows, n, own, strlen(own));
        if (row && name_matches(synonyms[i].given, name, len) &&
            (!synonyms[i].is_list || row->kind == OPTION_WORDS))
            return row;
    }
    return NULL;
}

/* Stores one "--name[=value]" or "--name next". Returns -1 to go on. */
static int option_take(const struct command *c, const struct option_row *row,
                       const char *word, const char *next, int *used_next)
{
    const char *value = strchr(word, '=');
    if (value)
        value++;
    if (row->kind == OPTION_FLAG) {
        if (value)
            return usage_fail(c, "--%s takes no value", row->name);
    } else if (!value && !next && row->kind == OPTION_MAYBE) {
        value = "";
    } else if (!value) {
        if (!next)
            return usage_fail(c, "--%s needs a value", row->name);
        value = next;
        *used_next = 1;
    }
    if (row->kind == OPTION_MAYBE && !*value &&
        (*used_next || strchr(word, '=')))
        message("--%s: the value is empty, which counts as no value",
                row->name);
    if ((row->kind == OPTION_FILTER || row->kind == OPTION_TIME) &&
        *(char **)row->to && strcmp(*(char **)row->to, value))
        return usage_fail(c, "--%s is given twice", row->name);
    if (!option_store(row, value))
        return usage_fail(c, "--%s: not a %snumber: %s", row->name,
                          row->kind == OPTION_COUNT ? "whole " : "", value);
    return -1;
}

/* Returns true if the first of these n words is the value of an OPTION_MAYBE. A
 * word that could be the command's one argument is not taken as the value. So
 * that argument must stand before the option, or follow the value. */
static bool is_value(const struct common *common, char **rest, int n)
{
    return n > 0 && rest[0][0] != '-' &&
           (common->words.n > 0 || (n > 1 && rest[1][0] != '-'));
}

static void options_tell(const struct option_visit *visit,
                         const struct option_row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++)
        visit->option(&rows[i], visit->arg);
}

/* Replaces passwords of a URL in argv by stars, so that other users do not see
 * them in the list of processes. common->url becomes a copy. A URL that is too
 * long fails later. */
static void url_hide(struct common *common, char *url)
{
    char *from = strstr(url, "://");
    size_t len = strlen(url);
    if (!from || len >= sizeof common->url_read)
        return;
    memcpy(common->url_read, url, len + 1);
    common->url = common->url_read;
    from += 3;
    char *end = from + strcspn(from, "/?#");
    for (char *at = end; at > from; at--)
        if (at[-1] == '@') {
            memset(from, '*', (size_t)(at - 1 - from));
            break;
        }
    for (char *q = strchr(end, '?'); q; q = strchr(q + 1, '&'))
        if (!strncmp(q + 1, "sentinel_password=", 18)) {
            char *secret = q + 19;
            memset(secret, '*', strcspn(secret, "&"));
        }
}

/* Adds *value to the earlier ones, and points it to all. Returns false if they
 * are too long. */
static bool list_join(struct common *common, const char **value)
{
    size_t i = common->lists[0].option && common->lists[0].option != value;
    char *list = common->lists[i].text;
    size_t len = strlen(list), room = sizeof common->lists[i].text - len;
    int n = snprintf(list + len, room, "%s%s", len ? "," : "", *value);
    common->lists[i].option = value;
    *value = list;
    return (size_t)n < room;
}

static bool has_times(const struct option_row *rows, size_t n)
{
    while (n > 0 && rows[n - 1].kind != OPTION_TIME)
        n--;
    return n > 0;
}

/* Checks the times among the options, and reads those without an offset in the
 * zone of --timezone. Returns as options_parse does. */
static int times_read(const struct command *c, const struct option_row *rows,
                      size_t n_rows, struct common *common)
{
    size_t n = 0, room = sizeof common->times / sizeof *common->times;
    for (size_t i = 0; i < n_rows && n < room; i++) {
        const char **text = rows[i].to;
        struct stint_err err = {0};
        if (rows[i].kind != OPTION_TIME || !*text)
            continue;
        char *out = common->times[n++];
        enum sheet_time kind =
            sheet_time_read(*text, common->timezone, out, &err);
        if (kind == SHEET_TIME_LOCAL)
            *text = out;
        if (kind == SHEET_TIME_WRONG || typed_time_check(*text, &err))
            return usage_fail(c, "--%s: %s", rows[i].name, err.text);
    }
    return -1;
}

/* Reports an unknown option. `given` is -NAME, --NAME or --NAME=VALUE. The value
 * is not printed, because it may be a secret. */
static int unknown_fail(const struct command *c, const char *given,
                        const struct option_row *rows, size_t n_rows,
                        const struct option_row *all, size_t n_all)
{
    char name[STINT_NAME_LEN];
    snprintf(name, sizeof name, "%.*s", (int)strcspn(given, "="), given);
    struct word_nearest near = {.word = name + strspn(name, "-")};
    for (size_t i = 0; i < n_rows + n_all; i++)
        word_offer(&near, i < n_rows ? rows[i].name : all[i - n_rows].name,
                   sizeof near.best);
    if (option_synonym(rows, n_rows, "group", strlen("group")))
        word_offer(&near, "group", sizeof near.best);
    return usage_fail(c, "unknown option %s%s%s%s", name, word_hint(&near),
                      *near.best ? "--" : "", near.best);
}

int options_parse(const struct command *c, const struct option_row *rows,
                  size_t n_rows, struct common *common, int argc, char **argv)
{
    const struct option_row all[] = {
        {"url", OPTION_TEXT, &common->url},
        {"namespace", OPTION_TEXT, &common->name_space},
        {"json", OPTION_FLAG, &common->json},
        {"color", OPTION_TEXT, &common->color},
        {"timezone", OPTION_TEXT, &common->timezone},
    };
    size_t n_all = sizeof all / sizeof *all - !has_times(rows, n_rows);
    if (c->visit) {
        options_tell(c->visit, rows, n_rows);
        options_tell(c->visit, all, n_all);
        options_tell(c->visit, &(struct option_row){"help", OPTION_FLAG, NULL},
                     1);
        return EXIT_DONE;
    }
    for (int i = 0; i < argc; i++) {
        const char *word = argv[i];
        if (!strcmp(word, "--")) {
            while (++i < argc)
                words_add(&common->words, argv[i]);
            break;
        }
        if (word[0] != '-' || !word[1]) {
            words_add(&common->words, word);
            continue;
        }
        if (!strcmp(word, "-h") || !strcmp(word, "--help")) {
            usage_print(c, stdout);
            return EXIT_DONE;
        }
        if (word[1] != '-')
            return unknown_fail(c, word, rows, n_rows, all, n_all);
        size_t len = strcspn(word + 2, "=");
        const struct option_row *row = option_find(rows, n_rows, word + 2, len);
        if (!row)
            row = option_synonym(rows, n_rows, word + 2, len);
        if (!row)
            row = option_find(all, n_all, word + 2, len);
        if (!row)
            return unknown_fail(c, word, rows, n_rows, all, n_all);
        int used_next = 0;
        const char *next = argc - i > 1 ? argv[i + 1] : NULL;
        /* In `--tag $EMPTY --dry-run`, the second option is not the tag. */
        if (next && !strncmp(next, "--", 2) &&
            option_find(rows, n_rows, next + 2, strcspn(next + 2, "=")))
            next = NULL;
        if (row->kind == OPTION_MAYBE &&
            !is_value(common, argv + i + 1, argc - i - 1))
            next = NULL;
        int status = option_take(c, row, word, next, &used_next);
        if (status >= 0)
            return status;
        if (row->kind == OPTION_LIST && !list_join(common, row->to))
            return usage_fail(c, "--%s: too many values", row->name);
        if (row->to == &common->url)
            url_hide(common,
                     argv[used_next ? i + 1 : i] + (used_next ? 0 : len + 3));
        i += used_next;
    }
    if (common->url && !*common->url)
        return usage_fail(c, "--url has no value");
    const char *color = common->color;
    if (color && strcmp(color, "auto") && strcmp(color, "always") &&
        strcmp(color, "never"))
        return usage_fail(c, "--color: must be auto, always or never");
    return times_read(c, rows, n_rows, common);
}

void common_spool(struct common *common)
{
    const char *dir = getenv("STINT_SPOOL");
    if (!common->spool && dir && *dir)
        common->spool = dir;
}

int common_options(const struct common *common, struct stint_options *o)
{
    const char *url = common->url ? common->url : getenv("STINT_URL");
    o->url = common->url;
    o->name_space = common->name_space;
    o->audit_as = "CLI";
    o->spool = common->spool;
    o->spool_max_bytes = common->spool_max;
    /* That Redis would end with this process. */
    if (url && !strcmp(url, "memory:")) {
        message("memory: is for tests inside of one program");
        return EXIT_USAGE;
    }
    return EXIT_DONE;
}

stint *common_open(const struct common *common, int *status)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    int refused = common_options(common, &o);
    if (refused) {
        *status = refused;
        return NULL;
    }
    stint *s = stint_open(&o, &err);
    if (!s)
        *status = error_print(&err);
    else
        service_url_warn(common->url);
    return s;
}

bool rate_parse(const char *text, int64_t *count, double *per_s)
{
    char n[24];
    size_t len = strcspn(text, "/");
    if (!strcmp(text, "0")) {
        *count = 0;
        return true;
    }
    if (text[len] != '/' || len >= sizeof n)
        return false;
    snprintf(n, sizeof n, "%.*s", (int)len, text);
    return count_parse(n, count) && *count >= 0 &&
           number_parse(text + len + 1, per_s) && *per_s >= 0.001;
}
