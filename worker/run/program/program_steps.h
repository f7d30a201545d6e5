/* SPDX-License-Identifier: MIT */
/* Descriptor 3 of a program with "steps". It begins with any number of lines
 * "save JSON". The rest is the result or, with AGAIN_STATUS, how to go on. */
#ifndef STINT_WORKER_PROGRAM_STEPS_H
#define STINT_WORKER_PROGRAM_STEPS_H

#include "run/executor.h"
#include "text/buf.h"

struct program_steps {
    struct buf rest;        /* all behind the last whole save */
    struct stint_err fault; /* why the run fails */
};

void program_steps_init(struct program_steps *s);
void program_steps_close(struct program_steps *s);
/* Adds what was read, and calls on_save for each state in it. */
void program_steps_add(struct program_steps *s, const char *data, size_t len,
                       struct run *run, const struct executor_options *o);
/* Corrects the result of a program that has exited by itself, with this wait
 * status. The result borrows from s. */
void program_steps_judge(struct program_steps *s, int status,
                         struct run_result *r,
                         char error[static ERROR_BYTES_MAX + 1]);

#endif
