/* SPDX-License-Identifier: MIT */
#include "frame.h"

#include <jansson.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "text/json_scan.h"
#include "text/json_text.h"

/* memory that is kept for the next frames */
#define KEEP_BYTES (2 * FRAME_READ)

/* ---- Reading ------------------------------------------------------------- */

void frames_init(struct frames *f)
{
    buf_init(&f->bytes, FRAME_HEAD + LARGE_FRAME_BYTES_MAX + FRAME_READ);
    f->at = 0;
    f->most = FRAME_BYTES_MAX;
}

void frames_close(struct frames *f)
{
    buf_close(&f->bytes);
    f->at = 0;
}

int frames_add(struct frames *f, const char *data, size_t len)
{
    size_t left = frames_left(f);
    if (left == 0 && f->bytes.cap > KEEP_BYTES)
        buf_close(&f->bytes); /* gives back the memory of a large frame */
    if (left > 0 && f->at > 0)
        memmove(f->bytes.data, f->bytes.data + f->at, left);
    f->bytes.len = left;
    f->at = 0;
    return buf_add(&f->bytes, data, len);
}

size_t frames_left(const struct frames *f)
{
    return f->bytes.len - f->at;
}

static size_t head_read(const char *data)
{
    const unsigned char *u = (const unsigned char *)data;
    return (size_t)u[0] << 24 | (size_t)u[1] << 16 | (size_t)u[2] << 8 | u[3];
}

int frames_next(struct frames *f, const char **json, size_t *len,
                struct stint_err *err)
{
    size_t left = frames_left(f);
    if (left < FRAME_HEAD)
        return 0;
    size_t n = head_read(f->bytes.data + f->at);
    if (n == 0 || n > f->most)
        return err_set(err, STINT_STATE, "a frame of %zu bytes", n);
    if (left - FRAME_HEAD < n)
        return 0;
    *json = f->bytes.data + f->at + FRAME_HEAD;
    *len = n;
    f->at += FRAME_HEAD + n;
    return 1;
}

char *frame_without(const char *json, size_t len, struct frame_text member)
{
    struct buf rest;
    const char *after = member.text + member.len;
    buf_init(&rest, SIZE_MAX / 2);
    if (buf_add(&rest, json, (size_t)(member.text - json)) < 0 ||
        buf_add_str(&rest, "null") < 0 ||
        buf_add(&rest, after, (size_t)(json + len - after)) < 0)
        buf_close(&rest);
    return buf_take(&rest);
}

static json_t *whole_parse(const char *json, size_t len)
{
    const size_t flags = JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL;
    return len <= FRAME_BYTES_MAX ? json_loadb(json, len, flags, NULL) : NULL;
}

/* The tree of a large value would hold up the worker's heartbeats. */
static json_t *long_parse(const char *json, size_t len)
{
    static const char *const keys[] = {"result", "value"};
    struct frame_text found[2];
    const char *fault;
    if (*json != '{' || !json_scan(json, len, &fault))
        return whole_parse(json, len);
    frame_values(json, 2, keys, found);
    struct frame_text large = found[found[1].len > found[0].len];
    if (large.text == NULL)
        return whole_parse(json, len);
    char *rest = frame_without(json, len, large);
    json_t *o = rest != NULL ? whole_parse(rest, strlen(rest)) : NULL;
    free(rest);
    return o;
}

struct json_t *frame_tree(const char *json, size_t len)
{
    return len > RESULT_BYTES_MAX ? long_parse(json, len)
                                  : whole_parse(json, len);
}

struct json_t *frame_parse(const char *json, size_t len, const char **type,
                           struct stint_err *err)
{
    json_t *o = frame_tree(json, len);
    *type = json_string_value(json_object_get(o, "type"));
    if (*type != NULL)
        return o;
    if (json_is_object(o))
        err_set(err, STINT_STATE, "a frame without a type");
    else
        err_set(err, STINT_STATE, "a frame that is not a JSON object");
    json_decref(o);
    return NULL;
}

/* ---- One value of a frame ------------------------------------------------ */

static const char *space_skip(const char *s)
{
    while (*s == ' ' || *s == '\t' || *s == '\n' || *s == '\r')
        s++;
    return s;
}

/* Returns the end of the string that begins here. */
static const char *string_skip(const char *s)
{
    for (s++; *s != '"'; s++)
        s += *s == '\\';
    return s + 1;
}

/* Returns the end of the value that begins here. */
static const char *value_skip(const char *s)
{
    int depth = 0;
    do {
        if (*s == '"') {
            s = string_skip(s);
            continue;
        }
        if (*s == '{' || *s == '[')
            depth++;
        else if (*s == '}' || *s == ']')
            depth--;
        s++;
    } while (depth > 0 || strchr(",}] \t\r\n", *s) == NULL);
    return s;
}

/* Reads the member that begins at `s`, and returns where the next one does. The
 * text is valid JSON, so this need not check for its end. */
static const char *member_read(const char *s, struct frame_text *key,
                               struct frame_text *value)
{
    const char *end = string_skip(s);
    *key = (struct frame_text){s + 1, (size_t)(end - s) - 2};
    value->text = space_skip(space_skip(end) + 1);
    end = value_skip(value->text);
    value->len = (size_t)(end - value->text);
    s = space_skip(end);
    return *s == ',' ? space_skip(s + 1) : s;
}

void frame_values(const char *json, int n, const char *const keys[],
                  struct frame_text found[])
{
    struct frame_text key, value;
    const char *s = space_skip(space_skip(json) + 1);
    memset(found, 0, (size_t)n * sizeof(*found));
    for (int n_left = n; n_left > 0 && *s == '"';) {
        s = member_read(s, &key, &value);
        for (int i = 0; i < n; i++) {
            if (found[i].text == NULL && *keys[i] == *key.text &&
                strncmp(keys[i], key.text, key.len) == 0 &&
                keys[i][key.len] == '\0') {
                found[i] = value;
                n_left--;
            }
        }
    }
}

const char *frame_value(const char *json, const char *key, size_t *len)
{
    struct frame_text found;
    frame_values(json, 1, &key, &found);
    *len = found.len;
    return found.text;
}

/* ---- Writing ------------------------------------------------------------- */

int frame_begin(struct buf *to)
{
    buf_clear(to);
    return buf_add(to, "\0\0\0", FRAME_HEAD);
}

int frame_end(struct buf *to)
{
    size_t n = to->len - FRAME_HEAD;
    if (n > LARGE_FRAME_BYTES_MAX)
        return -1;
    for (int i = 0; i < FRAME_HEAD; i++)
        to->data[i] = (char)(unsigned char)(n >> (8 * (FRAME_HEAD - 1 - i)));
    return 0;
}

void frame_forget(struct buf *sent)
{
    if (sent->cap > FRAME_BYTES_MAX)
        buf_close(sent);
}

int frame_write(struct buf *to, struct json_t *object)
{
    char *text = object != NULL ? json_write(object, JSON_COMPACT) : NULL;
    int rc = text != NULL ? frame_begin(to) : -1;
    if (rc == 0)
        rc = buf_add_str(to, text);
    if (rc == 0)
        rc = frame_end(to);
    free(text);
    json_decref(object);
    return rc;
}
