/* SPDX-License-Identifier: MIT */
/* Opens and closes handles. */
#include "open.h"

#include <stint/testing.h>

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "client_memory.h"
#include "err.h"
#include "sized.h"
#include "spool/spool.h"
#include "task/task.h"

#define FLEET_MS 1000 /* of a cluster: for the part with the fleet's keys */

/* Reads all but where Redis is. */
static int settings_read(struct client_settings *to,
                         const struct stint_options *full,
                         struct stint_err *err)
{
    struct keyring keys; /* a wrong file is told now, not at the first task */
    if (task_keys_load(&keys, err))
        return -1;
    keyring_close(&keys);
    *to = (struct client_settings){.name_space = full->name_space};
    if (to->name_space == NULL)
        to->name_space = "stint";
    if (!task_group_is_valid(to->name_space, strlen(to->name_space)))
        return err_set(err, STINT_INVALID,
                       "the namespace must be 1 to 128 of A-Za-z0-9_.-");
    if (seconds_read(&to->timeout_ms, "timeout_s", full->timeout_s, 10, err))
        return -1;
    to->timeout_ms++; /* never 0 */
    to->deadline_ms =
        to->timeout_ms < CALL_DEADLINE_MS ? to->timeout_ms : CALL_DEADLINE_MS;
    return 0;
}

void learnt_set_audit(struct learnt *l, const char *audit_as)
{
    snprintf(l->audit_as, sizeof(l->audit_as), "%s",
             audit_as != NULL ? audit_as : "C");
}

struct url_facts url_facts_of(const struct conf *c)
{
    int states_level = *c->server_durability != '\0';
    return (struct url_facts){
        .states_level = states_level,
        .level = states_level ? *c->server_durability - '0' : 0,
        .verifies = *c->tls_fingerprint ? CONF_VERIFY_FULL : conf_verifies(c)};
}

int client_settings(struct client_settings *to, const struct stint_options *o,
                    struct stint_err *err)
{
    struct stint_options full = STINT_OPTIONS_INIT;
    if (sized_read(&full, o, "stint_options", err) ||
        settings_read(to, &full, err) || conf_resolve(&to->conf, full.url, err))
        return -1;
    to->name_space = conf_name_space(&to->conf, full.name_space);
    return 0;
}

/* Opens s->store. With a spool Redis may be away. */
static int client_dial(struct stint *s, struct client_settings *to,
                       const char *url, const struct stint *beside,
                       struct stint_err *err)
{
    if (beside != NULL || memory_is_url(url)) {
        if (beside != NULL ? memory_link_share(&s->memory, &beside->memory, err)
                           : memory_link_open(&s->memory, err))
            return -1;
        s->store = s->memory.api->open(s->memory.server);
        return 0;
    }
    if (conf_resolve(&to->conf, url, err))
        return -1;
    s->learnt->url = url_facts_of(&to->conf);
    struct stint_err why = {0};
    s->store = store_sync_open(&to->conf, to->deadline_ms, &why);
    if (s->store == NULL && s->spool != NULL && client_may_retry(why.code)) {
        spool_rest(s);
        s->store = store_sync_open_later(&to->conf, to->deadline_ms, err);
        return s->store != NULL ? 0 : -1;
    }
    return s->store != NULL ? 0 : err_set(err, why.code, "%s", why.text);
}

static int client_connect(struct stint *s, const struct stint_options *o,
                          const struct stint *beside, struct stint_err *err)
{
    struct client_settings to;
    struct stint_options full = STINT_OPTIONS_INIT;
    if (sized_read(&full, o, "stint_options", err) ||
        settings_read(&to, &full, err))
        return -1;
    s->timeout_ms = to.timeout_ms;
    learnt_set_audit(s->learnt, full.audit_as);
    s->is_run = conf_is_of_run();
    if (spool_of_options(&s->own_spool, &full, err))
        return -1;
    s->spool = s->own_spool;
    if (client_dial(s, &to, full.url, beside, err))
        return -1;
    to.name_space = conf_name_space(&to.conf, full.name_space);
    script_caller_init(&s->caller, s->store, to.name_space);
    struct client_answer a = {0};
    store_hurry(s->store, FLEET_MS);
    script_load(&s->caller, NULL, client_keep, &a);
    s->store->ops->wait(s->store);
    store_hurry(s->store, 0);
    client_reply_free(a.reply);
    /* In a cluster the part with the fleet's keys may be away, and others
     * not. */
    if (to.conf.n_nodes > 0 &&
        (a.err.code == STINT_UNREACHABLE || a.err.code == STINT_UNKNOWN))
        return 0;
    if (s->spool != NULL && client_may_retry(a.err.code)) {
        spool_rest(s);
        return 0;
    }
    return a.err.code ? err_set(err, a.err.code, "%s", a.err.text) : 0;
}

/* beside: a handle on "memory:", whose server the new one shares; or NULL. */
static struct stint *client_open(const struct stint_options *o,
                                 const struct stint *beside,
                                 struct stint_err *err)
{
    struct stint *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    s->learnt = &s->own;
    if (client_connect(s, o, beside, err)) {
        stint_close(s);
        return NULL;
    }
    return s;
}

stint *stint_open(const struct stint_options *o, struct stint_err *err)
{
    ERR_OWN(err);
    return client_open(o, NULL, err);
}

void stint_close(stint *s)
{
    if (s == NULL)
        return;
    if (s->store != NULL)
        s->store->ops->close(s->store);
    memory_link_close(&s->memory);
    learnt_close(&s->own);
    spool_close(s->own_spool);
    free(s);
}

struct memory_link *client_memory(stint *s)
{
    return s->memory.server != NULL ? &s->memory : NULL;
}

const char *client_name_space(const stint *s)
{
    return s->caller.base;
}

stint *stint_testing_open_beside(stint *s, const struct stint_options *o,
                                 struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL) {
        err_null(err, "s");
        return NULL;
    }
    if (s->memory.server != NULL)
        return client_open(o, s, err);
    err_set(err, STINT_INVALID, "this is no handle on a server in memory");
    return NULL;
}
