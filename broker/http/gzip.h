/* SPDX-License-Identifier: MIT */
/* Compresses answers. */
#ifndef STINT_BROKER_GZIP_H
#define STINT_BROKER_GZIP_H

struct evbuffer;

/* Does this Accept-Encoding allow gzip? */
int gzip_is_accepted(const char *header);
/* Returns a new buffer. NULL: send the answer as it is. */
struct evbuffer *gzip_pack(struct evbuffer *plain);

#endif
