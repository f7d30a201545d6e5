/* SPDX-License-Identifier: MIT */
#include "archive_lines.h"

#include <errno.h>
#include <string.h>
#include <zstd.h>

#include "err.h"
#include "text/buf.h"
#include "text/json_build.h"
#include "text/json_text.h"

enum { BLOCK_BYTES = 65536, ARCHIVE_LINE_MAX = 1 << 30 };

struct splitter {
    struct buf line;
    size_t number;
    archive_text_fn fn;
    void *arg;
};

static void line_end(struct splitter *s)
{
    s->number++;
    if (s->line.len > 0 && strspn(s->line.data, " \t\r") < s->line.len)
        s->fn(s->line.data, s->line.len, s->number, s->arg);
    buf_clear(&s->line);
}

static const char *text_split(struct splitter *s, const char *text, size_t len)
{
    while (len > 0) {
        const char *feed = memchr(text, '\n', len);
        size_t n = feed != NULL ? (size_t)(feed - text) : len;
        if (buf_add(&s->line, text, n))
            return "a line is too long";
        if (feed == NULL)
            break;
        line_end(s);
        text += n + 1;
        len -= n + 1;
    }
    return NULL;
}

/* Sets *is_whole if the block ends a frame. */
static const char *block_unpack(struct splitter *s, ZSTD_DCtx *zstd,
                                ZSTD_inBuffer in, bool *is_whole)
{
    char room[BLOCK_BYTES];
    const char *fault = NULL;
    for (bool has_more = true; has_more && fault == NULL;) {
        ZSTD_outBuffer out = {room, sizeof room, 0};
        size_t left = ZSTD_decompressStream(zstd, &out, &in);
        if (ZSTD_isError(left))
            return "the file is damaged";
        *is_whole = left == 0;
        has_more = in.pos < in.size || (out.pos == out.size && left > 0);
        fault = text_split(s, room, out.pos);
    }
    return fault;
}

const char *archive_lines_read(FILE *in, archive_text_fn fn, void *arg)
{
    static const char magic[] = "\x28\xb5\x2f\xfd";
    char block[BLOCK_BYTES];
    struct splitter s = {.fn = fn, .arg = arg};
    ZSTD_DCtx *zstd = NULL;
    const char *fault = NULL;
    bool is_whole = true;
    buf_init(&s.line, ARCHIVE_LINE_MAX);
    for (bool is_first = true; fault == NULL && !feof(in); is_first = false) {
        size_t n = fread(block, 1, sizeof block, in);
        if (ferror(in)) {
            fault = strerror(errno);
            break;
        }
        if (is_first && n >= 4 && memcmp(block, magic, 4) == 0)
            check((zstd = ZSTD_createDCtx()) != NULL);
        fault = zstd == NULL || n == 0
                    ? text_split(&s, block, n)
                    : block_unpack(&s, zstd, (ZSTD_inBuffer){block, n, 0},
                                   &is_whole);
    }
    if (fault == NULL && !is_whole)
        fault = "the file is cut off";
    if (fault == NULL)
        line_end(&s);
    ZSTD_freeDCtx(zstd);
    buf_close(&s.line);
    return fault;
}

json_t *archive_lines_parse(const char *text, size_t len)
{
    json_t *line = json_read(text, len, JSON_ALLOW_NUL, NULL);
    if (json_is_string(json_object_get(line, "id")) &&
        json_is_string(json_object_get(line, "group_name")) &&
        json_is_string(json_object_get(line, "end_time")))
        return line;
    json_decref(line);
    return NULL;
}

static const char *text_of(const json_t *line, const char *name)
{
    const char *text = json_string_value(json_object_get(line, name));
    return text != NULL ? text : "";
}

bool archive_lines_repeats(json_t *seen, const json_t *line)
{
    json_t *key = json_sprintf("%s %s %s %s", text_of(line, "group_name"),
                               text_of(line, "id"), text_of(line, "end_time"),
                               text_of(line, "run_id"));
    check(key != NULL);
    bool is_known = json_object_get(seen, json_string_value(key)) != NULL;
    json_put(seen, json_string_value(key), json_true());
    json_decref(key);
    return is_known;
}
