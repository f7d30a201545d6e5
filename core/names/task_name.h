/* SPDX-License-Identifier: MIT */
/* Ids and names. */
#ifndef STINT_CORE_TASK_NAME_H
#define STINT_CORE_TASK_NAME_H

#include <stddef.h>
#include <stint/stint.h>

/* These check names, both in clients and in workers. */
int task_id_is_valid(const char *id, size_t len);      /* A-Za-z0-9_.:- */
int task_name_is_valid(const char *name, size_t len);  /* A-Za-z0-9_.:/- */
int task_group_is_valid(const char *name, size_t len); /* A-Za-z0-9_.- */

int task_ref_is_valid(const char *ref, size_t len); /* ID or GROUP/ID */
/* If *id is GROUP/ID, copies the group to `room`, and points *group and *id to
 * the two names. */
void task_ref_split(const char **group, const char **id,
                    char room[static STINT_NAME_LEN + 1]);

/* Makes a UUIDv7 that sorts by time, to the microsecond, written as 26
 * characters of base 32: Redis keeps an id up to three times a task, so each
 * character counts. */
void task_id_make(char id[static STINT_ID_LEN + 1]);

/* Returns the ms at which task_id_make has made the id, or 0 for other ids. */
int64_t task_id_time(const char *id);

/* The name of a batch has 1 to BATCH_NAME_LEN of the characters that an id may
 * have. */
enum { BATCH_NAME_LEN = 64 };
int task_batch_is_valid(const char *name, size_t len);

#endif
