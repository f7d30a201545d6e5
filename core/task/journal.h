/* SPDX-License-Identifier: MIT */
/* Reads the steps of a workflow's journal, for workers and clients. Redis gives
 * a step as three texts: its head, its value and its children. No I/O but for
 * the key file. */
#ifndef STINT_CORE_JOURNAL_H
#define STINT_CORE_JOURNAL_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

#include "keyring.h"

/* The head is "INDEX KIND STATUS ATTEMPTS START STOP UNTIL NAME". */
struct journal_head {
    int64_t index;
    char kind[16], status[16]; /* letters; later releases may add words */
    int64_t attempts;
    int64_t start_ms, stop_ms, until_ms; /* 0: none */
    char name[STINT_STEP_NAME_LEN + 1];
};

/* Returns 1 for 1 to STINT_STEP_NAME_LEN of UTF-8 without control characters. */
int journal_name_is_valid(const char *name, size_t len);
/* Returns -1 if the text is no head. */
int journal_head_read(struct journal_head *head, const char *text, size_t len);

/* Checks the value that a run wants to store: a JSON object that has no member
 * with a name from the head. Errors: INVALID, TOO_BIG, NOMEM. */
int journal_value_check(const char *json, size_t len, struct stint_err *err);
/* Returns a stored value as a new object, decrypted, and with the data of a
 * signal as its "result". An empty text gives an empty object. k NULL: the keys
 * of STINT_KEY_FILE. Errors: INVALID, NOMEM. After an error *lacked_key is the
 * key that k lacks, or 0. */
json_t *journal_value_read(const struct keyring *k, const char *text,
                           size_t len, int64_t *lacked_key,
                           struct stint_err *err);
/* Returns 1 if reading a stored value and writing it gives the same text. */
int journal_value_is_plain(const char *text, size_t len);

/* Returns 1 for a name of a child that needs no escape in JSON. */
int journal_child_is_valid(const char *child, size_t len);
/* Returns the next of a step's children, which blanks separate, and moves *at
 * behind it. It skips those that are not valid. NULL: there are no more. */
const char *journal_child_next(const char **at, size_t *len);

#endif
