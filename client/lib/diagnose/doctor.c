/* SPDX-License-Identifier: MIT */
/* Looks at everything that decides whether Stint keeps its promises here: how
 * Redis is set up, how it is doing, and the fleet. Changes nothing. */
#include "doctor.h"

#include <hiredis/hiredis.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "trouble.h"

void finding_say(struct finding *f, enum stint_finding_state state,
                 const char *advice, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(f->text, sizeof(f->text), format, args);
    va_end(args);
    f->state = state;
    snprintf(f->advice, sizeof(f->advice), "%s", advice != NULL ? advice : "");
}

int doctor_setting(struct doctor *d, struct finding *f, const char *name,
                   char value[SETTING_CAP])
{
    struct stint_err why = {0};
    int rc = ask_setting(d->s, name, value, &why);
    if (rc == 0 && ask_differs(&why))
        finding_say(f, STINT_FINDING_WARNING,
                    "give it one value on all "
                    "primaries",
                    "%s is not the same on all primaries", name);
    else if (rc == 0)
        finding_say(
            f, STINT_FINDING_UNKNOWN,
            "look it up at your provider, or run doctor as a user who may "
            "CONFIG GET",
            "Redis does not tell its setting %s: %.200s", name, why.text);
    else if (rc < 0)
        err_set(d->err, why.code, "%s", why.text);
    return rc;
}

int doctor_tell(struct doctor *d, const struct stint_finding *f)
{
    d->n_faults += f->state == STINT_FINDING_FAULT;
    return d->fn(f, d->arg) != 0;
}

int doctor_tell_own(struct doctor *d, const char *name, const struct finding *f)
{
    const char *advice = f->advice[0] != '\0' ? f->advice : NULL;
    const struct stint_finding told = {sizeof(told), name,   f->state,
                                       f->text,      advice, NULL};
    return f->text[0] != '\0' && doctor_tell(d, &told);
}

static int trouble_skip(const struct stint_trouble *t, void *arg)
{
    (void)t, (void)arg;
    return 0;
}

/* Checks the setup of Redis. */
static int doctor_walk(struct doctor *d, const struct doctor_look *looks)
{
    struct trouble_look shards = {d->s, .fn = trouble_skip};
    trouble_judge_info(&shards, d->info);
    for (; looks->name != NULL; looks++) {
        struct finding f = {STINT_FINDING_OK, "", ""};
        if (trouble_has_told(&shards, looks->name))
            continue; /* The trouble says more. */
        if (missing_note(&d->missing, looks->name, looks->look(d, &f), d->err))
            return -1;
        if (doctor_tell_own(d, looks->name, &f))
            return 1;
    }
    return 0;
}

int stint_doctor(stint *s, int durability, stint_finding_fn fn, void *arg,
                 int *level, size_t *n_faults, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL || n_faults == NULL)
        return err_null(err, "s, fn, n_faults");
    struct stint_err why = {0};
    struct doctor d = {.s = s,
                       .info = "",
                       .wanted = durability,
                       .err = err,
                       .fn = fn,
                       .arg = arg};
    if (durability < 0 || durability > 3)
        return err_set(err, STINT_INVALID, "durability is 1, 2 or 3");
    missing_init(&d.missing, s, 1);
    struct redisReply *info = ask_server(s, "INFO", NULL, NULL, &why);
    if (info != NULL && info->str != NULL)
        d.info = info->str;
    *n_faults = 0;
    int rc = info != NULL || why.code == STINT_REDIS
                 ? 0
                 : missing_note(&d.missing, "INFO", -1, &why);
    if (rc != 0)
        err_set(err, why.code, "%s", why.text);
    if (rc == 0 && d.missing.n == 0)
        rc = doctor_walk(&d, doctor_server_looks);
    missing_end(&d.missing, -1, err); /* A trouble tells what is missing. */
    if (rc == 0)
        rc = doctor_show_health(&d);
    *n_faults = d.n_faults;
    if (level != NULL)
        *level = d.level;
    client_reply_free(info);
    return rc < 0 ? -1 : 0;
}
