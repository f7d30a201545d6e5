/* SPDX-License-Identifier: MIT */
/* stint archive --find and --tag. They read only files, and need no Redis. */
#ifndef STINT_CLI_ARCHIVE_FIND_H
#define STINT_CLI_ARCHIVE_FIND_H

/* Prints the lines with this ID or GROUP/ID and with this tag, each once. One of
 * the two may be NULL. Returns the exit status. */
int archive_find(const char *folder, const char *ref, const char *tag);

#endif
