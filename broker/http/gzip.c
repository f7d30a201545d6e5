/* SPDX-License-Identifier: MIT */
#include "gzip.h"

#include <event2/buffer.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <zlib.h>

/* Answers with a CSRF token are smaller, so their size reveals nothing. */
#define PLAIN_MIN        1024
#define PLAIN_MAX        4194304 /* more would hold up the loop */
#define WITH_GZIP_HEADER (MAX_WBITS + 16)

int gzip_is_accepted(const char *header)
{
    for (const char *p = header; *p != '\0'; p += strcspn(p, ",")) {
        p += strspn(p, ", \t");
        if (strcspn(p, ",; \t") != 4 || strncasecmp(p, "gzip", 4) != 0)
            continue;
        p += 4 + strspn(p + 4, "; \t");
        return strncasecmp(p, "q=", 2) != 0 || strtod(p + 2, NULL) > 0;
    }
    return 0;
}

struct evbuffer *gzip_pack(struct evbuffer *plain)
{
    size_t len = evbuffer_get_length(plain);
    z_stream z = {0};
    if (len < PLAIN_MIN || len > PLAIN_MAX ||
        deflateInit2(&z, Z_BEST_SPEED, Z_DEFLATED, WITH_GZIP_HEADER, 8,
                     Z_DEFAULT_STRATEGY) != Z_OK)
        return NULL;
    unsigned char *bytes = malloc(len);
    z.next_in = evbuffer_pullup(plain, -1);
    z.next_out = bytes;
    z.avail_in = z.avail_out = (uInt)len;
    /* It fails for a NULL, and if the answer would grow. */
    struct evbuffer *packed =
        deflate(&z, Z_FINISH) == Z_STREAM_END ? evbuffer_new() : NULL;
    if (packed != NULL && evbuffer_add(packed, bytes, z.total_out) < 0) {
        evbuffer_free(packed);
        packed = NULL;
    }
    deflateEnd(&z);
    free(bytes);
    return packed;
}
