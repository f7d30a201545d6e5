/* SPDX-License-Identifier: MIT */
/* Most arguments are a few numbers and words. To read and write them again
 * would take longer than all else that a client does for a task. */
#ifndef STINT_CORE_JSON_FLAT_H
#define STINT_CORE_JSON_FLAT_H

/* Returns 1 for an array of integers and texts of plain ASCII, not empty, that
 * json_write would write in just this way. 0 says nothing about the text. */
int json_is_flat(const char *text);

#endif
