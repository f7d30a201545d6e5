/* SPDX-License-Identifier: MIT */
/* The table of a task's options. tools/generate makes option_table.c from
 * schema/options.toml, which explains what the members of a row mean. */
#ifndef STINT_CORE_OPTION_TABLE_H
#define STINT_CORE_OPTION_TABLE_H

#include <jansson.h>
#include <stddef.h>
#include <string.h>

/* begin generated: kinds */
enum field_kind {
    FIELD_FUNCTION,
    FIELD_ID,
    FIELD_LABEL,
    FIELD_GROUP,
    FIELD_ARRAY,
    FIELD_OBJECT,
    FIELD_TIME,
    FIELD_TIMEOUT,
    FIELD_SECONDS,
    FIELD_COUNT,
    FIELD_FACTOR,
    FIELD_FLAG,
    FIELD_CHOICE,
    FIELD_IDS,
    FIELD_CRON,
    FIELD_ZONE,
    FIELD_DURABILITY,
    FIELD_TAGS,
    FIELD_LIMITS,
    FIELD_COSTS,
    FIELD_TRACE,
    FIELD_BATCH,
    FIELD_CALLER,
    FIELD_UNIQUE,
};
enum { FIELDS_N = 44 };
/* end generated: kinds */

/* How a C program, the command line and a CSV file give a value. */
enum field_form {
    FORM_TEXT,
    FORM_JSON,
    FORM_LIST, /* of words; in C a JSON array */
    FORM_NUMBER,
    FORM_COUNT,
    FORM_FLAG,
    FORM_KEY /* a text or a flag; in C "" means true */
};

/* One option. Lists end with NULL, and what does not apply is NULL. */
struct field {
    const char *name;
    const char *flag; /* its name on the command line */
    enum field_kind kind;
    enum field_form form;
    size_t at;                     /* in struct task_fields */
    size_t public_at, public_size; /* in struct stint_task_options */
    double min, max;
    const char *text;  /* the message for a wrong value */
    const char *usual; /* the default, as JSON */
    const char *const *choices;
    const char *const *needs;
    const char *needs_text;
    const char *rule; /* its key in the state record; NULL: it is in the JSON */
    const char *announce;
    const char *declined; /* the rule of a task that names its default */
    bool is_inherited;
    bool is_as_given; /* its default is stored like any other value */
    bool is_shown;    /* a status has it among its options */
    bool is_editable, is_copied, is_harmless;
    bool follows_cronline; /* it has another default with a cronline */
};

extern const struct field option_table[FIELDS_N];

/* Returns the i-th option, or NULL after the last. */
static inline const struct field *task_field_at(size_t i)
{
    return i < FIELDS_N ? &option_table[i] : NULL;
}

/* Returns the option of that name, or NULL. */
static inline const struct field *task_field_find(const char *name)
{
    for (size_t i = 0; i < FIELDS_N; i++)
        if (strcmp(option_table[i].name, name) == 0)
            return &option_table[i];
    return NULL;
}

/* Does the object have one of the options that this one needs, if it needs any? */
static inline bool task_field_has_needs(const struct field *d,
                                        const json_t *object)
{
    for (size_t i = 0; d->needs != NULL && d->needs[i] != NULL; i++)
        if (json_object_get(object, d->needs[i]) != NULL)
            return true;
    return d->needs == NULL;
}

/* Returns true if the task with this record does not name a number whose default
 * would be stored. Its status shows the default all the same. */
bool task_option_is_unset(const struct field *d, const char *record,
                          size_t len);

#endif
