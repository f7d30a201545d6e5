/* SPDX-License-Identifier: MIT */
/* The files of deploy/ in the program, embedded by cmake/embed_deploy.cmake. */
#ifndef STINT_CLI_CARRIED_H
#define STINT_CLI_CARRIED_H

struct carried {
    const char *path; /* below deploy/; NULL in the last row */
    const unsigned char *text;
};
extern const struct carried carried_files[];

#endif
