/* SPDX-License-Identifier: MIT */
/* Checks that a record has only the fields that schema/record.toml allows in its
 * phase. lua/task/phases.lua explains the phases. */
#include <string.h>

#include "sim.h"

static const struct {
    const char *key, *phases; /* each with a blank before it */
} fields[] = {
    /* begin generated: fields (schema/record.toml) */
    /* clang-format off */
    {" clears=", " restarting clearing"},
    {" ending=", " clearing undoing aborting stuck waived"},
    {" undos=", " working clearing undoing aborting owing stuck waived"},
    {" undone=", " undone"},
    {" waived=", " aborting waived"},
    {" gentle=", " working"},
    {" undoer=", " undoing aborting"},
    {" lacks=", " undoing aborting"},
    /* clang-format on */
    /* end generated: fields */
};

static const char *phase_of(const char *text)
{
    bool has_ended = strchr("QAR", *text) == nullptr;
    bool is_ending = strstr(text, " ending=") != nullptr;
    if (has_ended && strstr(text, " undone="))
        return " undone";
    if (strstr(text, " waived=") && (has_ended || *text == 'R'))
        return has_ended ? " waived" : " aborting";
    if (has_ended && strstr(text, " undos="))
        return is_ending ? " stuck" : " owing";
    if (has_ended)
        return " ended";
    if (strstr(text, " clears="))
        return is_ending ? " clearing" : " restarting";
    return is_ending ? " undoing" : " working";
}

void flow_phase_check(struct sim *s, const struct sim_task *t)
{
    const char *phase = phase_of(t->text);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        if (strstr(t->text, fields[i].key) && !strstr(fields[i].phases, phase))
            sim_fail(s, "%s is%s, but has%s: %s", t->id, phase, fields[i].key,
                     t->text);
}
