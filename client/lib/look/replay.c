/* SPDX-License-Identifier: MIT */
#include "replay.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "names/key_text.h"
#include "status.h"
#include "task/journal.h"
#include "task/seal.h"
#include "text/json_text.h"

enum { RECORD = 1, PAYLOAD, DUE, STATE = 6 }; /* in a reply of task_status */
enum { NEXT = 2, FIRST_ROW, ROW = 3 };        /* in a reply of load_steps */
enum { VALUE = 2, VERSION };                  /* in a reply of session */

static int no_memory(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory");
}

static int lock_note(json_t *o, const char *why)
{
    return json_object_set_new(o, "locked", json_string_nocheck(why));
}

static int children_add(json_t *step, const char *at)
{
    json_t *list = json_array();
    const char *child;
    size_t len;
    int rc = 0;
    while (rc == 0 && (child = journal_child_next(&at, &len)) != NULL)
        rc = json_array_append_new(list, json_stringn(child, len));
    if (rc == 0 && json_array_size(list) > 0)
        rc = json_object_set(step, "children", list);
    json_decref(list);
    return rc;
}

/* Adds the step whose head is element i of the reply. */
static int step_add(json_t *o, const struct redisReply *r, size_t i,
                    struct stint_err *err)
{
    struct stint_err why = {0};
    struct journal_head h;
    int64_t lacked_key;
    size_t len;
    const char *text = reply_str(r, i, &len);
    if (journal_head_read(&h, text, len) < 0)
        return err_set(err, STINT_PROTOCOL,
                       "a step is damaged: run stint fsck");
    text = reply_str(r, i + 1, &len);
    json_t *step = journal_value_read(NULL, text, len, &lacked_key, &why);
    if (step == NULL)
        return lock_note(o, why.text) ? no_memory(err) : 0;
    json_t *head = json_pack(
        "{s:s, s:I, s:s, s:s, s:I, s:I, s:I, s:I}", "name", h.name, "index",
        (json_int_t)h.index, "kind", h.kind, "status", h.status, "attempts",
        (json_int_t)h.attempts, "start", (json_int_t)h.start_ms, "stop",
        (json_int_t)h.stop_ms, "until", (json_int_t)h.until_ms);
    int rc = json_object_update(step, head) ||
             children_add(step, reply_str(r, i + 2, &len)) ||
             json_array_append(json_object_get(o, "steps"), step);
    json_decref(head);
    json_decref(step);
    return rc ? no_memory(err) : 0;
}

static int steps_add(stint *s, const char *part, const char *id, json_t *o,
                     struct stint_err *err)
{
    char from[16] = "0";
    int rc = 0;
    for (int n = 0; rc == 0 && *from != '\0' && n <= JOURNAL_STEPS_MAX; n++) {
        struct args a;
        size_t len;
        args_init(&a);
        args_add_str(&a, id);
        args_add_str(&a, "=");
        args_add_str(&a, from);
        struct redisReply *r = client_call(s, SCRIPT_LOAD_STEPS, part, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        for (size_t i = FIRST_ROW; rc == 0 && i + ROW <= reply_n(r); i += ROW)
            rc = step_add(o, r, i, err);
        snprintf(from, sizeof(from), "%s", reply_str(r, NEXT, &len));
        client_reply_free(r);
    }
    return rc;
}

/* Copies a field that struct task_state lacks. `key` is " KEY=". */
static int field_add(json_t *o, const char *name, const char *record,
                     const char *key)
{
    const char *at = strstr(record, key);
    if (at == NULL)
        return 0;
    at += strlen(key);
    return json_object_set_new(o, name, json_stringn(at, strcspn(at, " ")));
}

/* Adds the step that waits for its limits. The record has %XX for some bytes of
 * its name. */
static int wanted_add(json_t *o, const char *record)
{
    static const char key[] = " wantby=";
    char name[STINT_STEP_NAME_LEN + 1];
    const char *at = strstr(record, key);
    size_t len = 0;
    if (at == NULL)
        return 0;
    for (at += strlen(key); *at && *at != ' ' && len < sizeof(name); len++) {
        bool is_coded = *at == '%' && isxdigit((unsigned char)at[1]) &&
                        isxdigit((unsigned char)at[2]);
        name[len] =
            is_coded ? (char)strtol((char[]){at[1], at[2], 0}, NULL, 16) : *at;
        at += is_coded ? 3 : 1;
    }
    return json_object_set_new(o, "wanted_by", json_stringn(name, len));
}

/* Decrypts the task, and gives it its saved state. */
static int task_open(json_t *o, const struct redisReply *r)
{
    char why[KEYRING_WHY];
    size_t len;
    json_t *task = json_object_get(o, "task");
    const char *function = json_string_value(json_object_get(task, "function"));
    if (json_object_get(task, "sealed") != NULL &&
        json_object_set_new(task, "encrypted", json_true()))
        return -1;
    if (seal_open(NULL, function, task, why))
        return lock_note(o, why);
    const char *text = reply_str(r, STATE, &len);
    json_t *state = len > 0 ? json_read(text, len, 0, NULL) : NULL;
    if (state == NULL)
        return 0;
    int rc = seal_open(NULL, "", state, why) ? lock_note(o, why) : 0;
    return json_object_set_new(task, "step", state) || rc;
}

static json_t *task_read(stint *s, const char *group, const char *part,
                         const char *id, const struct redisReply *r,
                         struct stint_err *err)
{
    struct task_state st;
    size_t len, payload_len;
    const char *payload = reply_str(r, PAYLOAD, &payload_len);
    const char *record = reply_str(r, RECORD, &len);
    if (!status_is_there(r, PAYLOAD) || task_state_decode(&st, record, len)) {
        err_set(err, STINT_NOT_FOUND, "there is no task %.128s", id);
        return NULL;
    }
    if (len == 0)
        st.next_ms = reply_i64(r, DUE);
    json_t *o =
        json_pack("{s:o, s:s, s:[], s:b}", "task",
                  task_run_json(id, group, payload, payload_len, &st), "status",
                  st.status, "steps", "has_steps", st.steps > 0);
    if (o == NULL) {
        err_set(err, STINT_PROTOCOL, "task %.128s is damaged: run stint fsck",
                id);
        return NULL;
    }
    int rc = task_open(o, r) || field_add(o, "waits_at", record, " at=") ||
                     field_add(o, "owner", record, " owner=") ||
                     wanted_add(o, record) ||
                     field_add(o, "has_undone", record, " undone=") ||
                     field_add(o, "ending", record, " ending=")
                 ? no_memory(err)
                 : 0;
    if (rc == 0 && st.steps > 0)
        rc = steps_add(s, part, id, o, err);
    if (rc == 0)
        return o;
    json_decref(o);
    return NULL;
}

char *stint_private_replay(stint *s, const char *group, const char *id,
                           struct stint_err *err)
{
    group_name part;
    if (status_locate(s, group, id, part, err))
        return NULL;
    struct redisReply *r = status_call(s, part, "runs 0 brief", &id, 1, err);
    json_t *o = r != NULL ? task_read(s, group, part, id, r, err) : NULL;
    char *text = o != NULL ? json_write(o, JSON_COMPACT) : NULL;
    if (o != NULL && text == NULL)
        no_memory(err);
    client_reply_free(r);
    json_decref(o);
    return text;
}

char *stint_private_step_value(stint *s, const char *group, const char *id,
                               const char *name, struct stint_err *err)
{
    group_name part;
    return status_locate(s, group, id, part, err)
               ? NULL
               : large_value_load(s, part, id, name, err);
}

/* Finds the key of the session `name` in a field of the record, which is given
 * as " KEY=". Returns what follows that key there, or NULL. */
static const char *key_find(char limit[static KEY_STORED_CAP],
                            const char *record, const char *field,
                            const char *name)
{
    const char *at = strstr(record, field);
    size_t len = strlen(name);
    for (at = at != nullptr ? at + strlen(field) : ""; *at && *at != ' ';) {
        const char *from = at, *end = at + strcspn(at, "=+ ");
        if (key_line_next(limit, &from, end) > len &&
            strncmp(limit, name, len) == 0 && limit[len] == '/')
            return end;
        at += strcspn(at, "+ ");
        at += *at == '+';
    }
    return nullptr;
}

/* `version` is "=VERSION" from the record, or another text if any will do. */
static char *session_read(stint *s, const char *part, const char *limit,
                          const char *version, struct stint_err *err)
{
    char why[KEYRING_WHY] = "the value has changed since the task began";
    struct args a;
    size_t len;
    args_init(&a);
    args_add_str(&a, limit);
    struct redisReply *r = client_call(s, SCRIPT_SESSION, part, &a, err);
    args_close(&a);
    if (r == nullptr)
        return nullptr;
    const char *stored = reply_str(r, VALUE, &len);
    json_t *o = len > 0 ? json_read(stored, len, 0, nullptr)
                        : json_pack("{s:n}", "result");
    char *text = nullptr, *end = nullptr;
    bool is_same = *version != '=' ||
                   (strtoll(version + 1, &end, 10) == reply_i64(r, VERSION) &&
                    end != version + 1);
    if (is_same && o != nullptr && seal_open(nullptr, "", o, why) == 0)
        text = json_write(json_object_get(o, "result"),
                          JSON_COMPACT | JSON_ENCODE_ANY);
    if (text == nullptr)
        err_set(err, STINT_STATE, "%s", why);
    json_decref(o);
    client_reply_free(r);
    return text;
}

char *stint_private_replay_session(stint *s, const char *group, const char *id,
                                   const char *name, struct stint_err *err)
{
    char limit[KEY_STORED_CAP], *text = nullptr;
    group_name part;
    size_t len;
    if (status_locate(s, group, id, part, err))
        return nullptr;
    struct redisReply *r = status_call(s, part, "runs 0 brief", &id, 1, err);
    if (r == nullptr)
        return nullptr;
    const char *record = reply_str(r, RECORD, &len);
    const char *rest = key_find(limit, record, " sessions=", name);
    if (rest == nullptr)
        rest = key_find(limit, record, " limits=", name);
    if (rest != nullptr)
        text = session_read(s, part, limit, rest, err);
    else
        err_set(err, STINT_INVALID, "the task has no key of the session %.128s",
                name);
    client_reply_free(r);
    return text;
}
