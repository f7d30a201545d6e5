/* SPDX-License-Identifier: MIT */
/* A process that has loaded the code which `stint check` checks. It speaks
 * worker/PROTOCOL.md, and this side plays its worker. */
#ifndef STINT_CLI_CHECK_CHILD_H
#define STINT_CLI_CHECK_CHILD_H

#include <sys/types.h>

#include "cli.h"

struct check_child {
    const json_t *entry; /* of a configuration, with the key "child" */
    json_t *hello;       /* NULL until it has started once */
    pid_t pid;           /* 0 while it does not run */
    int fd;
    bool is_late; /* The last read has run out of time. */
};

/* Starts the process unless it runs, and waits for its hello. Returns -1 after
 * printing why it cannot be used. */
int check_child_start(struct check_child *c);
/* Takes the frame. Returns -1 if the process is gone or the frame too large. */
int check_child_send(struct check_child *c, json_t *frame);
/* Does the same with the JSON text of a frame, which it borrows. */
int check_child_send_text(struct check_child *c, const char *text, size_t len);
/* Returns the next frame, or NULL if the process has ended, has broken the
 * protocol, or is silent until that time of clock_mono_ms. */
json_t *check_child_read(struct check_child *c, int64_t until_ms);
/* Ends the process. Without `at_once` it has some seconds to exit. */
void check_child_stop(struct check_child *c, bool at_once);

/* Returns a member of an object, or "" if that is no string. */
const char *check_text(const json_t *o, const char *key);
/* Returns true if that member is this word. */
bool check_is(const json_t *o, const char *key, const char *word);

#endif
