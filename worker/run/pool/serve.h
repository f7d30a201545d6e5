/* SPDX-License-Identifier: MIT */
/* The child's side of PROTOCOL.md, in processes for C functions. */
#ifndef STINT_WORKER_SERVE_H
#define STINT_WORKER_SERVE_H

struct function;

/* Runs what the worker sends over the socket, until that ends or an "exit"
 * comes. Returns the exit status. */
int serve(int fd, const struct function *(*find)(const char *name, void *arg),
          void *find_arg);

#endif
