/* SPDX-License-Identifier: MIT */
/* A service is seldom meant to use the embedded Redis. */
#ifndef STINT_CLI_SERVICE_URL_H
#define STINT_CLI_SERVICE_URL_H

/* Warns if a service of systemd uses the embedded Redis. `url` is the value of
 * --url, or NULL. */
void service_url_warn(const char *url);

#endif
