/* SPDX-License-Identifier: MIT */
#include "large.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "seal.h"
#include "text/buf.h"
#include "text/utf8.h"

/* With these, a stored piece stays just below 256 KiB, which is a size class of
 * Redis's allocator. Base64 adds a third to an encrypted piece. */
#define PLAIN_BYTES  (256 * 1024 - 64)
#define SEALED_BYTES (192 * 1024 - 128)
#define CONTEXT_CAP  (STINT_ID_LEN + STINT_STEP_NAME_LEN + 100)

static const char *context_write(char to[static CONTEXT_CAP],
                                 const struct piece_name *name)
{
    snprintf(to, CONTEXT_CAP, "piece %s %" PRId64 " %" PRId64 " %s %s",
             name->digest, name->k, name->n, name->id, name->step);
    return to;
}

size_t piece_len(const struct keyring *keys, const char *text, size_t len)
{
    return utf8_cut(text, len, keys->n > 0 ? SEALED_BYTES : PLAIN_BYTES);
}

char *piece_write(const struct keyring *keys, const struct piece_name *name,
                  const char *text, size_t len)
{
    char context[CONTEXT_CAP], *piece = malloc(len + 2);
    if (piece == NULL)
        return NULL;
    piece[0] = SEAL_PIECE_PREFIX;
    memcpy(piece + 1, text, len);
    piece[len + 1] = '\0';
    if (keys->n == 0)
        return piece;
    json_t *o = seal_make(keys, context_write(context, name), name->id, piece);
    free(piece);
    piece = o != NULL ? strdup(json_string_value(json_object_get(o, "sealed")))
                      : NULL;
    json_decref(o);
    return piece;
}

static int text_add(struct buf *to, const char *text, size_t len,
                    struct stint_err *err)
{
    if (len > to->max - to->len)
        return err_set(err, STINT_TOO_BIG, "the value is over %zu bytes",
                       to->max);
    return buf_add(to, text, len) ? err_set(err, STINT_NOMEM, "out of memory")
                                  : 0;
}

int piece_read(const struct keyring *keys, const struct piece_name *name,
               const char *stored, size_t len, struct buf *to,
               struct stint_err *err)
{
    char context[CONTEXT_CAP], why[KEYRING_WHY] = "damaged";
    if (len > 0 && *stored == SEAL_PIECE_PREFIX)
        return text_add(to, stored + 1, len - 1, err);
    errno = 0;
    json_t *o = json_pack("{s:s%}", "sealed", stored, len);
    int rc = seal_open(keys, context_write(context, name), o, why);
    const json_t *text = json_object_get(o, "piece");
    if (rc == 0 && json_is_string(text))
        rc = text_add(to, json_string_value(text), json_string_length(text),
                      err);
    else
        rc = err_set(err, errno == ENOMEM ? STINT_NOMEM : STINT_AUTH,
                     "a piece of the value is %s", why);
    json_decref(o);
    return rc;
}

char *large_reference_write(const char *digest, const char *rest)
{
    struct buf text;
    buf_init(&text, SIZE_MAX / 2);
    if (buf_printf(&text, "{\"sealed\":\"%d.%s\",\"rest\":%s}",
                   SEAL_REFERENCE_KEY, digest, rest) < 0)
        buf_close(&text);
    return buf_take(&text);
}

int64_t large_bytes(const json_t *opened)
{
    const json_t *large = json_object_get(opened, "large_result");
    return json_integer_value(json_object_get(large, "bytes"));
}

const char *large_digest(const json_t *opened)
{
    const json_t *large = json_object_get(opened, "large_result");
    const json_t *digest = json_object_get(large, "digest");
    return json_string_length(digest) == LARGE_DIGEST_CAP - 1
               ? json_string_value(digest)
               : NULL;
}
