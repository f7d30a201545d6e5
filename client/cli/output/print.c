/* SPDX-License-Identifier: MIT */
/* Messages, times and JSON. */
#include "cli.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "log_print.h"
#include "text/json_text.h"

static void memory_lack(void)
{
    fputs("stint: out of memory\n", stderr);
    exit(EXIT_FAILED);
}

void *memory_new(size_t n, size_t size)
{
    void *p = calloc(n ? n : 1, size);
    if (!p)
        memory_lack();
    return p;
}

void *memory_grow(void *old, size_t n, size_t size)
{
    size_t bytes;
    void *p = ckd_mul(&bytes, n, size) ? NULL : realloc(old, bytes);
    if (!p)
        memory_lack();
    return p;
}

char *text_copy(const char *text, size_t len)
{
    char *copy = memory_new(len + 1, 1);
    memcpy(copy, text, len);
    return copy;
}

void message(const char *format, ...)
{
    char text[2048];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    if (log_takes_messages()) {
        log_message(text);
        return;
    }
    flockfile(stderr);
    fputs("stint: ", stderr);
    text_print(stderr, text);
    fputc('\n', stderr);
    funlockfile(stderr);
}

int error_status(enum stint_code code)
{
    switch ((int)code) {
    case STINT_OK: return EXIT_DONE;
    case STINT_INVALID:
    case STINT_EXISTS:
    case STINT_TOO_BIG: return EXIT_USAGE;
    case STINT_UNREACHABLE:
    case STINT_UNKNOWN:
    case STINT_LOADING:
    case STINT_AUTH:
    case STINT_PROTOCOL:
    case STINT_TIMEOUT:
    case STINT_MISCONF:
    case STINT_OOM:
    case STINT_READONLY:
    case STINT_BUSY: return EXIT_REDIS;
    default: return EXIT_FAILED;
    }
}

int error_print(const struct stint_err *err)
{
    message("%s", err->text[0] ? err->text : stint_code_text(err->code));
    int status = error_status(err->code);
    return status ? status : EXIT_FAILED;
}

const char common_usage[] =
    "For every command:\n"
    "  --url URL         The Redis to use. Default: $STINT_URL, or else the\n"
    "                    embedded Redis.\n"
    "  --namespace NS    The prefix of all keys in Redis. Default: stint.\n"
    "  --json            Print JSON.\n"
    "  --color auto|always|never\n"
    "                    Colour the tables. auto means on a terminal,\n"
    "                    unless NO_COLOR is set.\n"
    "  -h, --help        Print this help.\n";

void usage_print(const struct command *c, FILE *to)
{
    fprintf(to, "%s\n%s", c->usage, common_usage);
}

/* ---- Times ------------------------------------------------------------- */

const char *age_text(int64_t ms, char text[TIME_TEXT_LEN])
{
    if (ms >= 1000)
        return time_text_span(ms, text);
    snprintf(text, TIME_TEXT_LEN, "%" PRId64 " ms", ms);
    return text;
}

/* ---- Lines ------------------------------------------------------------- */

void field_print(const char *key, const char *value)
{
    if (!value || !*value)
        return;
    cell_print(key, FIELD_INDENT);
    text_print_lines(stdout, value, FIELD_INDENT);
    fputc('\n', stdout);
}

void json_print(json_t *v)
{
    char *text = json_write(v, JSON_COMPACT | JSON_ENCODE_ANY);
    if (!text)
        memory_lack();
    /* DEL may stand in strings as it is, but not on terminals. */
    for (char *part = text, *end; part; part = end) {
        end = strchr(part, 0x7f);
        if (end)
            *end++ = '\0';
        fputs(part, stdout);
        fputs(end ? "\\u007f" : "", stdout);
    }
    putchar('\n');
    free(text);
    json_decref(v);
}
