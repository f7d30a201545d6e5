/* SPDX-License-Identifier: MIT */
/* `stint version`: the version, and the commit of the program's source. */
#ifndef STINT_CLI_VERSION_H
#define STINT_CLI_VERSION_H

/* The commit's full name, or "" if it is unknown. The build writes it: see
 * cmake/commit.cmake. */
extern const char program_commit[];

/* Prints the version and returns the exit status. argv[0] is the word that has
 * asked for it, such as "version" or "--version". */
int version_run(int argc, char **argv);

#endif
