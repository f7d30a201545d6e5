/* SPDX-License-Identifier: MIT */
#include "log_print.h"

#include <string.h>

#include "cli.h"
#include "text/log.h"
#include "time/clock.h"

static const char *const levels[] = {"error", "warn", "info", "debug"};

/* The standard error belongs to the process, and so does this. */
static int takes_messages;

int log_level_find(const char *name)
{
    for (int i = 0; i < 4; i++)
        if (!strcmp(levels[i], name))
            return i;
    return -1;
}

int log_form_find(const char *name, int *is_json)
{
    *is_json = !strcmp(name, "json");
    return *is_json || !strcmp(name, "text") ? 0 : -1;
}

/* The end of the value at p. */
static const char *value_end(const char *p)
{
    if (*p != '"')
        return p + strcspn(p, " ");
    for (p++; *p && *p != '"'; p++)
        if (*p == '\\' && p[1])
            p++;
    return *p ? p + 1 : p;
}

/* core/text/log.c quotes texts that look like numbers, so this is one. */
static int is_number(const char *p, size_t len)
{
    return strspn(p, "0123456789.+-eE") >= len;
}

/* A value is JSON already, or becomes JSON in quotes. */
static void json_print_line(FILE *to, const char *line)
{
    for (const char *p = line; *p;) {
        size_t key = strcspn(p, "= ");
        if (p[key] != '=')
            return;
        const char *value = p + key + 1, *end = value_end(value);
        size_t len = (size_t)(end - value);
        const char *quote = *value == '"' || is_number(value, len) ? "" : "\"";
        fprintf(to, ",\"%.*s\":%s%.*s%s", (int)key, p, quote, (int)len, value,
                quote);
        p = end + (*end == ' ');
    }
}

void log_print(enum stint_log_level level, const char *line, void *arg)
{
    const struct log_print *how = arg;
    char text[TIME_TEXT_LEN];
    if ((int)level > how->most)
        return;
    time_text_write(clock_wall_ms(), text);
    flockfile(stderr);
    if (how->is_json) {
        fprintf(stderr, "{\"time\":\"%s\",\"level\":\"%s\"", text,
                levels[level]);
        json_print_line(stderr, line);
        fputs("}\n", stderr);
    } else {
        fprintf(stderr, "time=%s level=%s %s\n", text, levels[level], line);
    }
    funlockfile(stderr);
}

void log_messages_follow(int argc, char **argv)
{
    for (int i = 0; i < argc; i++)
        if (!strncmp(argv[i], "--log=", strlen("--log=")))
            log_form_find(argv[i] + strlen("--log="), &takes_messages);
        else if (!strcmp(argv[i], "--log") && i + 1 < argc)
            log_form_find(argv[++i], &takes_messages);
}

int log_takes_messages(void)
{
    return takes_messages;
}

void log_message(const char *text)
{
    static const char warning[] = "warning: ";
    struct log_print how = {STINT_LOG_WARN, 1};
    const struct log log = {log_print, &how, NULL};
    int is_warning = !strncmp(text, warning, strlen(warning));
    log_at(&log, is_warning ? STINT_LOG_WARN : STINT_LOG_ERROR,
           log_event("message"),
           log_long("text", is_warning ? text + strlen(warning) : text));
}
