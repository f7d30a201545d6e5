/* SPDX-License-Identifier: MIT */
/* An empty URL is mostly a variable that a script has failed to set. */
#ifndef STINT_CLI_EMPTY_URL_H
#define STINT_CLI_EMPTY_URL_H

/* Warns if an empty --url or STINT_URL leads to the embedded Redis. `url` is the
 * value of --url, or NULL. */
void empty_url_warn(const char *url);

#endif
