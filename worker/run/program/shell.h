/* SPDX-License-Identifier: MIT */
/* Finds the argument of a command that a shell would run as its script. */
#ifndef STINT_WORKER_SHELL_H
#define STINT_WORKER_SHELL_H

/* Returns the script if argv[0] names a shell that is given one with -c, or a
 * program such as su that passes one to a shell. Otherwise it returns NULL. */
const char *shell_script(char *const *argv);

#endif
