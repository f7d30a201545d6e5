/* SPDX-License-Identifier: MIT */
/* Reads the settings of a limit from JSON, and writes them for the scripts. */
#ifndef STINT_CORE_LIMIT_SETTINGS_H
#define STINT_CORE_LIMIT_SETTINGS_H

#include <stint/stint.h>

struct json_t;

enum { LIMIT_WORDS_MAX = 7 };

/* A setting, as the verbs set_limit and declare_limits take it. */
struct limit_word {
    const char *name;
    char value[24];
};

/* Reads those members of `object` that are settings into `o`. Returns NULL, or
 * the name of a member that is wrong, and then sets *why. */
const char *limit_settings_read(const struct json_t *object,
                                struct stint_limit_options *o,
                                const char **why);

/* Writes the settings that `o` changes, and returns their number. */
int limit_settings_write(const struct stint_limit_options *o,
                         struct limit_word words[static LIMIT_WORDS_MAX]);

#endif
