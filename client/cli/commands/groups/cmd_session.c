/* SPDX-License-Identifier: MIT */
/* stint session: lists the keys of a session, and shows or deletes a value. */
#include <stdlib.h>
#include <string.h>

#include "commands/record.h"
#include "groups/sessions.h"
#include "text/json_text.h"

const char cmd_session_usage[] =
    "usage: stint session [NAME[/KEY]] [options]\n"
    "\n"
    "Lists the keys of a session that have a value, or those of all\n"
    "sessions. With NAME/KEY, it shows the value, and the task that blocks\n"
    "the key.\n"
    "\n"
    "  --delete          Delete the value of NAME/KEY. If a task blocks the\n"
    "                    key, what it stores there is dropped, too.\n"
    "  --group G         The group of the session. Default: main.\n";

static const char *text_of(const json_t *o, const char *name)
{
    return json_string_value(json_object_get(o, name));
}

static void key_print(json_t *key, void *)
{
    json_print(json_incref(key));
}

static void key_add(json_t *key, void *table)
{
    const char *expires = text_of(key, "expires_time");
    table_add(table, text_of(key, "session"));
    table_add_count(table, json_integer_value(json_object_get(key, "bytes")),
                    PAINT_NONE);
    table_add(table, text_of(key, "stored_time"));
    table_add(table, expires ? expires : "never");
}

static int keys_list(stint *s, const struct common *common, const char *group,
                     const char *name, struct stint_err *err)
{
    static const char *const heads[] = {"SESSION", "BYTES", "STORED",
                                        "EXPIRES"};
    struct table table = {.colour = colour_on(common)};
    table_heads(&table, heads, sizeof heads / sizeof *heads);
    int rc = stint_private_sessions(
        s, group, name, common->json ? key_print : key_add, &table, err);
    if (!rc && !common->json)
        table_print(&table);
    table_free(&table);
    return rc;
}

static void value_print(const json_t *o)
{
    const json_t *result = json_object_get(o, "result");
    char *value =
        result ? json_write(result, JSON_COMPACT | JSON_ENCODE_ANY) : nullptr;
    field_print("session", text_of(o, "session"));
    field_print("stored", text_of(o, "stored_time"));
    field_print("expires", text_of(o, "expires_time"));
    field_print("blocked by", text_of(o, "blocked_by"));
    field_print("locked", text_of(o, "locked"));
    if (!text_of(o, "locked"))
        field_print("value", value ? value : "none");
    free(value);
}

static int value_show(stint *s, bool json, const char *group, const char *limit,
                      struct stint_err *err)
{
    json_t *o = stint_private_session(s, group, limit, err);
    if (!o)
        return error_print(err);
    int status = text_of(o, "locked") ? EXIT_FAILED : EXIT_DONE;
    if (json)
        json_print(json_incref(o));
    else
        value_print(o);
    json_decref(o);
    return status;
}

static int value_delete(stint *s, bool json, const char *group,
                        const char *limit, struct stint_err *err)
{
    /* A misspelt name or group must not look like a deletion. */
    json_t *was = stint_private_session(s, group, limit, err);
    int had = was ? stint_private_delete_session(s, group, limit, err) : -1;
    json_decref(was);
    if (had < 0)
        return error_print(err);
    record_change(s,
                  (struct record){"delete", "sessions", limit, .group = group});
    if (json)
        printf("{\"deleted\":%s}\n", had ? "true" : "false");
    else
        puts(had ? "deleted" : "it had no value");
    return EXIT_DONE;
}

int cmd_session_run(const struct command *c, int argc, char **argv)
{
    struct common common = {};
    struct stint_err err = {};
    const char *group = "main";
    int is_delete = 0;
    const struct option_row rows[] = {{"delete", OPTION_FLAG, &is_delete},
                                      {"group", OPTION_TEXT, &group}};
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    const char *name = common.words.n ? common.words.at[0] : nullptr;
    bool has_key = name && strchr(name, '/');
    if (status < 0 && common.words.n > 1)
        status = usage_fail(c, "name at most one session");
    if (status < 0 && is_delete && !has_key)
        status = usage_fail(c, "--delete needs NAME/KEY");
    stint *s = status < 0 ? common_open(&common, &status) : nullptr;
    if (s && has_key)
        status = (is_delete ? value_delete : value_show)(s, common.json, group,
                                                         name, &err);
    else if (s)
        status = keys_list(s, &common, group, name, &err) ? error_print(&err)
                                                          : EXIT_DONE;
    stint_close(s);
    words_free(&common.words);
    return status;
}
