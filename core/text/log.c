/* SPDX-License-Identifier: MIT */
#include "log.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "utf8.h"

#define WINDOW_MS 1000

static const int lines_max[] = {[STINT_LOG_ERROR] = 20,
                                [STINT_LOG_WARN] = 20,
                                [STINT_LOG_INFO] = 20,
                                [STINT_LOG_DEBUG] = 500};

/* ---- A line -------------------------------------------------------------- */

struct line {
    char *text; /* max + 1 bytes */
    size_t len, max;
};

/* All of it or nothing, with `spare` bytes left behind it. */
static int line_add(struct line *l, const char *s, size_t len, size_t spare)
{
    if (l->len + len + spare > l->max)
        return -1;
    memcpy(l->text + l->len, s, len);
    l->len += len;
    return 0;
}

/* Bytes of the character at s; 0: it is none, or a control character. */
static size_t char_len(const char *s)
{
    size_t n = utf8_len(s);
    int is_c1 = n == 2 && (unsigned char)s[0] == 0xc2 && (s[1] & 0x7f) < 0x20;
    return is_c1 || (n == 1 && (*s < ' ' || *s == 127)) ? 0 : n;
}

static int is_plain(const char *s)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz"
                                "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "0123456789_.:/@~+,;*#!?()[]{}<>$%&|^-";
    size_t len = strspn(s, plain);
    return len > 0 && s[len] == '\0' && s[strspn(s, "0123456789.+-eE")] != '\0';
}

/* As a JSON string. What is no character becomes "?". */
static void line_add_quoted(struct line *l, const char *text, size_t max)
{
    const unsigned char *s = (const unsigned char *)text;
    size_t start = l->len, n;
    for (; *s != '\0' && l->len - start < max; s += n) {
        char escape[8];
        const char *as = escape;
        size_t len = char_len((const char *)s);
        n = len > 0 ? len : 1;
        if (*s == '"' || *s == '\\')
            len = (size_t)snprintf(escape, sizeof(escape), "\\%c", *s);
        else if (*s == '\n' || *s == '\t')
            as = *s == '\n' ? "\\n" : "\\t", len = 2;
        else if (len == 0 && *s < 0x80)
            len = (size_t)snprintf(escape, sizeof(escape), "\\u%04x", *s);
        else if (len == 0)
            as = "?", len = 1;
        else
            as = (const char *)s;
        if (line_add(l, as, len, 4) < 0)
            break;
    }
    if (*s != '\0')
        (void)line_add(l, "...", 3, 1);
    (void)line_add(l, "\"", 1, 0);
}

static void line_add_field(struct line *l, const struct log_field *f)
{
    char key[40], number[32] = "";
    int n = snprintf(key, sizeof(key), "%s%s=", l->len > 0 ? " " : "", f->key);
    if (f->type == LOG_N)
        snprintf(number, sizeof(number), "%" PRId64, f->n);
    else if (f->type == LOG_S)
        snprintf(number, sizeof(number), "%.3f", (double)f->n / 1000);
    const char *text = f->type == LOG_TEXT ? f->text : number;
    int quoted = f->type == LOG_TEXT && text != NULL && !is_plain(text);
    if (text == NULL || (size_t)n >= sizeof(key) ||
        l->len + (size_t)n + (quoted ? 8 : strlen(text)) > l->max)
        return;
    (void)line_add(l, key, (size_t)n, 0);
    if (!quoted)
        (void)line_add(l, text, strlen(text), 0);
    else if (line_add(l, "\"", 1, 1) == 0)
        line_add_quoted(l, text, LOG_VALUE_MAX);
}

/* Returns a longer copy of the line with the field, or NULL. */
static char *line_with_long(const struct line *from, const struct log_field *f)
{
    size_t len = strlen(f->text);
    size_t cut = len > LOG_LONG_MAX ? len - LOG_LONG_MAX : 0;
    /* An escape has at most 6 bytes. */
    struct line l = {.max = from->len + strlen(f->key) + 6 * (len - cut) + 16};
    if ((l.text = malloc(l.max + 1)) == NULL)
        return NULL;
    l.len = (size_t)snprintf(l.text, l.max, "%s %s=\"%s", from->text, f->key,
                             cut > 0 ? "..." : "");
    line_add_quoted(&l, f->text + cut, l.max);
    l.text[l.len] = '\0';
    return l.text;
}

static void log_hand_on(const struct log *log, enum stint_log_level level,
                        const struct log_field *fields)
{
    char text[LOG_LINE_MAX + 1];
    struct line l = {.text = text, .max = LOG_LINE_MAX};
    const struct log_field *f = fields;
    for (; f->key != NULL && f->type != LOG_LONG; f++)
        line_add_field(&l, f);
    text[l.len] = '\0';
    char *longer = f->text != NULL ? line_with_long(&l, f) : NULL;
    log->fn(level, longer != NULL ? longer : text, log->arg);
    free(longer);
}

/* ---- The limit ----------------------------------------------------------- */

/* More kinds than there is room for share the last. */
static struct log_kind *kind_of(struct log_limit *limit, const char *event,
                                enum stint_log_level level)
{
    for (int i = 0; i < limit->n_kinds; i++)
        if (limit->kinds[i].level == level &&
            strcmp(limit->kinds[i].event, event) == 0)
            return &limit->kinds[i];
    if (limit->n_kinds == LOG_KINDS_MAX)
        return &limit->kinds[LOG_KINDS_MAX - 1];
    struct log_kind *k = &limit->kinds[limit->n_kinds++];
    *k = (struct log_kind){
        .event = event, .level = level, .since_ms = limit->clock()};
    return k;
}

static void kind_tell(const struct log *log, struct log_kind *k)
{
    int64_t lines = k->suppressed;
    k->suppressed = 0;
    if (lines > 0)
        log_hand_on(log, k->level,
                    (const struct log_field[]){log_event("suppressed"),
                                               log_text("of", k->event),
                                               log_n("lines", lines),
                                               {0}});
}

void log_settle(const struct log *log, int anyway)
{
    struct log_limit *limit = log->limit;
    if (log->fn == NULL || limit == NULL)
        return;
    int64_t now_ms = limit->clock();
    for (int i = 0; i < limit->n_kinds; i++)
        if (anyway || now_ms - limit->kinds[i].since_ms >= WINDOW_MS)
            kind_tell(log, &limit->kinds[i]);
}

/* 1: it may be handed on. */
static int limit_pass(const struct log *log, enum stint_log_level level,
                      const char *event)
{
    struct log_kind *k = kind_of(log->limit, event, level);
    int64_t now_ms = log->limit->clock();
    if (now_ms - k->since_ms >= WINDOW_MS) {
        kind_tell(log, k);
        k->since_ms = now_ms;
        k->n = 0;
    }
    if (k->n < lines_max[level])
        return ++k->n;
    k->suppressed++;
    return 0;
}

void log_write(const struct log *log, enum stint_log_level level,
               const struct log_field *fields)
{
    if (log->fn == NULL ||
        (log->limit != NULL && !limit_pass(log, level, fields[0].text)))
        return;
    log_hand_on(log, level, fields);
}
