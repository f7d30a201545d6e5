/* SPDX-License-Identifier: MIT */
#include "chunks.h"

#include <ctype.h>

#define DIGITS_MAX 15

/* Returns 0 if the byte is not allowed in a size. */
static int size_take(struct chunks *c, unsigned char byte)
{
    if (byte == '\r' && c->n_digits > 0) {
        c->state = CHUNKS_SIZE_LF;
        c->body_len += c->size;
        return 1;
    }
    if (!isxdigit(byte) || ++c->n_digits > DIGITS_MAX)
        return 0;
    c->size =
        c->size * 16 + (isdigit(byte) ? byte - '0' : tolower(byte) - 'a' + 10);
    return 1;
}

/* The same for any byte between the data. */
static int framing_take(struct chunks *c, unsigned char byte)
{
    c->framing++;
    switch (c->state) {
    case CHUNKS_SIZE: return size_take(c, byte);
    case CHUNKS_SIZE_LF:
        c->left = c->size;
        c->state = c->size > 0 ? CHUNKS_DATA : CHUNKS_DATA_CR;
        return byte == '\n';
    case CHUNKS_DATA_CR: c->state = CHUNKS_DATA_LF; return byte == '\r';
    default:
        c->state = c->size > 0 ? CHUNKS_SIZE : CHUNKS_NOTHING;
        c->size = c->n_digits = 0;
        return byte == '\n';
    }
}

int chunks_check(struct chunks *c, const char *bytes, size_t len, int64_t most)
{
    for (size_t i = 0; i < len && c->state != CHUNKS_NOTHING;) {
        if (c->state == CHUNKS_DATA) {
            size_t n = (uint64_t)c->left < len - i ? (size_t)c->left : len - i;
            i += n;
            c->left -= (int64_t)n;
            c->state = c->left > 0 ? CHUNKS_DATA : CHUNKS_DATA_CR;
        } else if (!framing_take(c, (unsigned char)bytes[i++])) {
            return 400;
        } else if (c->body_len > most || c->framing > most) {
            return 413;
        }
    }
    return 0;
}
