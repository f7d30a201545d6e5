/* SPDX-License-Identifier: MIT */
#include "stray_limits.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "redis/part.h"

enum { UNSET_MAX = 1000 }; /* of all groups */

/* A limit that tasks have named in a group without settings for it. */
struct unset {
    char name[STINT_NAME_LEN + 1];
    group_name group, set_in; /* "": it is set nowhere */
    int has_keys;             /* its own group has settings for some keys */
};

struct straying {
    const char *group; /* whose limits are being listed */
    struct unset unset[UNSET_MAX];
    size_t n;
};

static void unset_add(struct straying *g, const char *group, const char *name)
{
    for (const struct unset *u = g->unset; u < g->unset + g->n; u++)
        if (strcmp(u->name, name) == 0 && strcmp(u->group, group) == 0)
            return; /* from another part */
    struct unset *u = &g->unset[g->n++];
    snprintf(u->name, sizeof(u->name), "%s", name);
    snprintf(u->group, sizeof(u->group), "%s", group);
}

static int unset_gather(struct stint *s, const char *group, void *arg,
                        struct stint_err *err)
{
    struct straying *g = arg;
    for (int k = 0; k < parts_of(s, group); k++) {
        group_name part;
        struct args a;
        size_t len;
        part_name(part, group, k);
        args_init(&a);
        args_add_str(&a, "unset");
        struct redisReply *r = client_call(s, SCRIPT_LIMITS, part, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        for (size_t i = 2; i < reply_n(r) && g->n < UNSET_MAX; i++)
            unset_add(g, group, reply_str(r, i, &len));
        client_reply_free(r);
    }
    return 0;
}

static int setting_match(const struct stint_limit *t, void *arg)
{
    struct straying *g = arg;
    size_t len = strcspn(t->name, "/");
    for (struct unset *u = g->unset; u < g->unset + g->n; u++) {
        if (strncmp(u->name, t->name, len) != 0 || u->name[len] != '\0')
            continue;
        if (strcmp(u->group, g->group) == 0)
            u->has_keys = 1;
        else if (*u->set_in == '\0')
            snprintf(u->set_in, sizeof(u->set_in), "%s", g->group);
    }
    return 0;
}

static int settings_match(struct stint *s, const char *group, void *arg,
                          struct stint_err *err)
{
    struct straying *g = arg;
    g->group = group;
    return stint_limits(s, group, NULL, setting_match, g, err);
}

static int limits_find(stint *s, int with_all, stint_stray_limit_fn fn,
                       void *arg, struct stint_err *err)
{
    struct straying *g = calloc(1, sizeof(*g));
    if (g == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    int rc = missing_each_group(s, NULL, unset_gather, g, err);
    if (rc == 0 && g->n > 0)
        rc = missing_each_group(s, NULL, settings_match, g, err);
    for (struct unset *u = g->unset; rc == 0 && u < g->unset + g->n; u++)
        if ((with_all || *u->set_in != '\0') && !u->has_keys &&
            fn(&(struct stint_stray_limit){u->name, u->group, u->set_in}, arg))
            break;
    free(g);
    return rc;
}

int unset_limits_find(stint *s, stint_stray_limit_fn fn, void *arg,
                      struct stint_err *err)
{
    return limits_find(s, 1, fn, arg, err);
}

int stint_stray_limits(stint *s, stint_stray_limit_fn fn, void *arg,
                       struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    return limits_find(s, 0, fn, arg, err);
}

/* ---- Limits of other groups ---------------------------------------------- */

struct foreign_search {
    foreign_limit_fn *fn;
    void *arg;
};

static int foreign_gather(struct stint *s, const char *group, void *arg,
                          struct stint_err *err)
{
    const struct foreign_search *search = arg;
    json_t *told = json_object(); /* Several parts may have the same limit. */
    int rc = told != NULL ? 0 : err_set(err, STINT_NOMEM, "out of memory");
    for (int k = 0; rc == 0 && k < parts_of(s, group); k++) {
        group_name part;
        struct args a;
        size_t len;
        part_name(part, group, k);
        args_init(&a);
        args_add_str(&a, "homes");
        struct redisReply *r = client_call(s, SCRIPT_LIMITS, part, &a, err);
        args_close(&a);
        rc = r != NULL ? 0 : -1;
        for (size_t i = 2; rc == 0 && i + 3 <= reply_n(r); i += 3) {
            struct foreign_limit t = {reply_str(r, i, &len), group,
                                      reply_str(r, i + 1, &len),
                                      reply_i64(r, i + 2) != 0};
            if (json_object_get(told, t.name) == NULL)
                search->fn(&t, search->arg);
            if (json_object_set_new_nocheck(told, t.name, json_true()) < 0)
                rc = err_set(err, STINT_NOMEM, "out of memory");
        }
        client_reply_free(r);
    }
    json_decref(told);
    return rc;
}

int foreign_limits_find(stint *s, foreign_limit_fn *fn, void *arg,
                        struct stint_err *err)
{
    struct foreign_search search = {fn, arg};
    return missing_each_group(s, NULL, foreign_gather, &search, err);
}

static bool is_among(const char *homes, const char *group)
{
    size_t len = strlen(group);
    for (const char *at = homes; (at = strstr(at, group)) != NULL; at++)
        if ((at == homes || at[-1] == ',') && (!at[len] || at[len] == ','))
            return true;
    return false;
}

char *stint_private_foreign_homes(stint *s, const char *group,
                                  const char *limit, const char *declared,
                                  struct stint_err *err)
{
    enum { HOMES = 3, WAITS };
    group_name part;
    struct args a;
    size_t len;
    part_name(part, group, 0);
    args_init(&a);
    args_add_str(&a, "homes");
    args_add_str(&a, limit);
    struct redisReply *r = client_call(s, SCRIPT_LIMITS, part, &a, err);
    struct redisReply *claim =
        r != NULL ? client_fleet(s, "home", limit, err) : NULL;
    args_close(&a);
    char *text = NULL;
    if (claim != NULL) {
        bool has_entry = reply_n(r) > WAITS;
        const char *homes = has_entry ? reply_str(r, HOMES, &len) : "";
        if (declared != NULL && strcmp(declared, "*") != 0 &&
            strcmp(declared, homes) != 0)
            homes = declared;
        else if (has_entry ? reply_i64(r, WAITS) == 0 : declared == NULL)
            homes = "";
        else if (*homes == '\0')
            homes = reply_str(claim, 1, &len);
        text = strdup(is_among(homes, group) ? "" : homes);
        if (text == NULL)
            err_set(err, STINT_NOMEM, "out of memory");
    }
    client_reply_free(claim);
    client_reply_free(r);
    return text;
}
