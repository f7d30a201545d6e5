/* SPDX-License-Identifier: MIT */
/* The vectors that all clients share (tests/vectors): what a task becomes on
 * its way to Redis, in which part it lives, times and cronlines. Each table is
 * walked to its end, and names every vector that fails. */
#include <jansson.h>

#include "../test.h"
#include "redis/part.h"
#include "redis/url/conf.h"
#include "task/option_table.h"
#include "task/seal.h"
#include "task/task.h"
#include "text/error_digest.h"
#include "text/time_text.h"
#include "time/cron.h"

static int n_failed;

#define FAILED(...)                                                            \
    (n_failed++, fprintf(stderr, __VA_ARGS__), fputc('\n', stderr))

static json_t *vectors_load(const char *name)
{
    char path[512];
    json_error_t why;
    snprintf(path, sizeof(path), "%s/%s", VECTORS_DIR, name);
    json_t *all = json_load_file(path, 0, &why);
    if (all == NULL || json_array_size(all) == 0)
        fail_msg("%s: line %d: %s", path, why.line, why.text);
    n_failed = 0;
    return all;
}

static void vectors_close(json_t *all)
{
    json_decref(all);
    if (n_failed > 0)
        fail_msg("%d vectors failed", n_failed);
}

static const char *text_of(const json_t *v, const char *key)
{
    return json_string_value(json_object_get(v, key));
}

/* "is not JSON: …" stands for all that begins so. */
static int text_fits(const char *wanted, const char *got)
{
    const char *dots = strstr(wanted, "…");
    size_t len = dots != NULL ? (size_t)(dots - wanted) : 0;
    return dots != NULL ? strncmp(wanted, got, len) == 0
                        : strcmp(wanted, got) == 0;
}

/* ---- queue_task.json ---------------------------------------------------- */

static void errors_compare(const char *name, json_t *wanted,
                           const struct stint_errors *got)
{
    if (got->n != json_object_size(wanted))
        FAILED("%s: %zu errors, not %zu", name, got->n,
               json_object_size(wanted));
    for (size_t i = 0; i < got->n; i++) {
        const char *text = text_of(wanted, got->at[i].field);
        if (text == NULL || !text_fits(text, got->at[i].text))
            FAILED("%s: %s: %s", name, got->at[i].field, got->at[i].text);
    }
}

static void args_compare(const char *name, const json_t *v,
                         const struct stint_task *t)
{
    const char *got[] = {t->id,   t->function, t->start,
                         t->stop, t->rules,    t->text};
    const json_t *args = json_object_get(v, "args");
    if (json_array_size(args) != 6 || text_of(v, "group") == NULL) {
        FAILED("%s: is no vector", name);
        return;
    }
    for (size_t i = 0; i < 6; i++) {
        const json_t *wanted = json_array_get(args, i);
        if (json_is_null(wanted)) /* an id was made */
            assert_int_equal(strlen(got[i]), 26);
        else if (strcmp(json_string_value(wanted), got[i]) != 0)
            FAILED("%s: %s, not %s", name, got[i], json_string_value(wanted));
    }
    if (strcmp(t->group, text_of(v, "group")) != 0)
        FAILED("%s: group %s", name, t->group);
}

static void vector_check(const json_t *v)
{
    struct stint_errors errors = {0};
    struct stint_err err = {0};
    const char *name = text_of(v, "name"), *json = text_of(v, "json");
    json_t *now = json_object_get(v, "now_ms");
    char *text =
        json != NULL ? strdup(json) : json_dumps(json_object_get(v, "task"), 0);
    stint_task *t = stint_task_from_json(text, strlen(text), &errors, &err);
    json_t *wanted = json_object_get(v, "errors");
    if (t != NULL && now != NULL &&
        task_cron_start(t, json_integer_value(now), &err))
        FAILED("%s: %s", name, err.text);
    if (wanted != NULL)
        errors_compare(name, wanted, &errors);
    else if (t == NULL)
        FAILED("%s: %s", name, err.text);
    else
        args_compare(name, v, t);
    if (wanted != NULL && t != NULL)
        FAILED("%s: is not refused", name);
    stint_task_free(t);
    free(text);
}

TEST(tasks_become_the_arguments_of_queue_task)
{
    json_t *all = vectors_load("queue_task.json"), *v;
    size_t i;
    json_array_foreach (all, i, v)
        vector_check(v);
    vectors_close(all);
}

/* So each option is tried in each language. */
TEST(every_option_is_in_a_vector_that_is_accepted)
{
    json_t *all = vectors_load("queue_task.json"), *v, *seen = json_object();
    size_t i;
    json_array_foreach (all, i, v)
        if (json_object_get(v, "errors") == NULL)
            json_object_update(seen, json_object_get(v, "task"));
    for (i = 0; i < FIELDS_N; i++)
        if (json_object_get(seen, option_table[i].name) == NULL)
            FAILED("no vector has the option %s", option_table[i].name);
    json_decref(seen);
    vectors_close(all);
}

/* ---- The others --------------------------------------------------------- */

TEST(unique_tasks_are_in_the_part_of_their_key)
{
    json_t *all = vectors_load("unique_ids.json"), *v;
    size_t i;
    json_array_foreach (all, i, v) {
        char id[STINT_ID_LEN + 1];
        snprintf(id, sizeof(id), "%s", text_of(v, "id"));
        part_id_join(id, text_of(v, "key"));
        if (strcmp(id, text_of(v, "made")) != 0 ||
            part_slot(id) != part_slot(text_of(v, "key")))
            FAILED("%s and %s: %s", text_of(v, "id"), text_of(v, "key"), id);
    }
    vectors_close(all);
}

TEST(errors_have_their_digests)
{
    json_t *all = vectors_load("error_digests.json"), *v;
    size_t i;
    json_array_foreach (all, i, v) {
        char digest[ERROR_DIGEST_LEN + 1];
        error_digest(text_of(v, "error"), digest);
        if (strcmp(digest, text_of(v, "digest")) != 0)
            FAILED("%s: %s", text_of(v, "error"), digest);
    }
    vectors_close(all);
}

TEST(ids_say_their_part)
{
    json_t *all = vectors_load("parts.json"), *v;
    size_t i;
    json_array_foreach (all, i, v) {
        char name[STINT_NAME_LEN + 1];
        const char *id = text_of(v, "id");
        int n = (int)json_integer_value(json_object_get(v, "parts"));
        int part = part_of_id(id, n);
        part_name(name, text_of(v, "group"), part);
        if (part_slot(id) != json_integer_value(json_object_get(v, "slot")) ||
            part != json_integer_value(json_object_get(v, "part")) ||
            strcmp(name, text_of(v, "name")) != 0)
            FAILED("%s of %d: part %d, %s", id, n, part, name);
    }
    vectors_close(all);
}

TEST(times_are_read_and_written)
{
    json_t *all = vectors_load("times.json"), *v;
    size_t i;
    json_array_foreach (all, i, v) {
        char written[TIME_TEXT_LEN];
        int64_t ms = json_integer_value(json_object_get(v, "ms")), got;
        int relative;
        if (text_of(v, "written") != NULL) {
            time_text_write(ms, written);
            if (strcmp(written, text_of(v, "written")) != 0)
                FAILED("%s, not %s", written, text_of(v, "written"));
            continue;
        }
        const char *text = text_of(v, "text");
        int refused = time_text_read(text, &got, &relative);
        if (refused != 0 || json_object_get(v, "error") != NULL) {
            if (refused == 0 || json_object_get(v, "error") == NULL)
                FAILED("\"%s\": %s", text, refused ? "refused" : "taken");
        } else if (got != ms ||
                   relative != json_is_true(json_object_get(v, "relative"))) {
            FAILED("\"%s\": %lld", text, (long long)got);
        }
    }
    vectors_close(all);
}

static void cron_check(const json_t *v)
{
    struct stint_cron_options o = STINT_CRON_OPTIONS_INIT;
    struct stint_cron_time times[8];
    struct stint_err err = {0};
    struct cron c;
    const json_t *next = json_object_get(v, "next");
    const char *wanted = text_of(v, "error"), *e = text_of(v, "expression");
    o.expression = e;
    o.time_zone = text_of(v, "timezone");
    o.from = text_of(v, "from");
    if (wanted != NULL) {
        if (cron_parse(&c, e, &err) == 0 || strcmp(err.text, wanted) != 0)
            FAILED("%s: \"%s\", not \"%s\"", e, err.text, wanted);
        return;
    }
    assert_in_range(json_array_size(next), 1, 8);
    if (stint_cron_next(&o, times, json_array_size(next), &err)) {
        FAILED("%s: %s", e, err.text);
        return;
    }
    for (size_t i = 0; i < json_array_size(next); i++) {
        char text[TIME_TEXT_LEN];
        time_text_write(times[i].ms, text);
        if (strcmp(text, json_string_value(json_array_get(next, i))) != 0)
            FAILED("%s from %s: time %zu is %s", e, o.from, i, text);
    }
}

TEST(cronlines_have_their_next_times)
{
    json_t *all = vectors_load("cron.json"), *v;
    size_t i;
    json_array_foreach (all, i, v)
        cron_check(v);
    vectors_close(all);
}

/* ---- urls.json ----------------------------------------------------------- */

static void url_nodes_compare(const json_t *v, const struct conf *c)
{
    const json_t *wanted = json_object_get(v, "nodes");
    int n = c->n_nodes + c->n_sentinels; /* of one server: host and port */
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        struct conf_node at = c->nodes[i];
        char text[300];
        if (n == 0) {
            memcpy(at.host, c->host, sizeof(at.host));
            at.port = c->port;
        }
        snprintf(text, sizeof(text), "%s:%d", at.host, at.port);
        if (strcmp(text, json_string_value(json_array_get(wanted, i))) != 0)
            FAILED("%s: node %zu is %s", text_of(v, "url"), i, text);
    }
    if (n > 0 && (size_t)n != json_array_size(wanted))
        FAILED("%s: %d nodes", text_of(v, "url"), n);
}

static void url_compare(const json_t *v, const struct conf *c)
{
    const json_t *own = json_object_get(v, "own");
    const struct {
        const json_t *in;
        const char *key, *got;
    } texts[] = {{v, "kind",
                  *c->path != '\0'     ? "unix"
                  : c->n_nodes > 0     ? "cluster"
                  : c->n_sentinels > 0 ? "sentinel"
                                       : "redis"},
                 {v, "user", c->user},
                 {v, "password", c->password},
                 {v, "path", c->path},
                 {v, "master", c->master},
                 {v, "shown", c->shown},
                 {own, "namespace", c->name_space},
                 {own, "password_file", c->password_file},
                 {own, "sentinel_user", c->sentinel_user},
                 {own, "sentinel_password", c->sentinel_password},
                 {own, "sentinel_password_file", c->sentinel_password_file},
                 {own, "tls_ca", c->tls_ca},
                 {own, "tls_cert", c->tls_cert},
                 {own, "tls_key", c->tls_key},
                 {own, "tls_name", c->tls_name},
                 {own, "tls_verify", c->tls_verify},
                 {own, "tls_fingerprint", c->tls_fingerprint},
                 {own, "eviction", c->eviction},
                 {own, "server_durability", c->server_durability}};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const char *wanted = text_of(texts[i].in, texts[i].key);
        if (strcmp(texts[i].got, wanted != NULL ? wanted : "") != 0)
            FAILED("%s: %s is \"%s\"", text_of(v, "url"), texts[i].key,
                   texts[i].got);
    }
    if (c->db != json_integer_value(json_object_get(v, "db")))
        FAILED("%s: db is %d", text_of(v, "url"), c->db);
    url_nodes_compare(v, c);
}

TEST(urls_say_where_redis_is)
{
    json_t *all = vectors_load("urls.json"), *v, *value;
    const char *name;
    size_t i;
    json_array_foreach (all, i, v) {
        json_t *env = json_object_get(v, "env");
        const char *url = text_of(v, "url"), *wanted = text_of(v, "error");
        struct stint_err err = {0};
        struct conf c;
        json_object_foreach (env, name, value)
            setenv(name, json_string_value(value), 1);
        int refused = conf_parse_url(&c, url, &err);
        if (refused != 0 || wanted != NULL) {
            if (strcmp(err.text, wanted != NULL ? wanted : "") != 0)
                FAILED("%s: \"%s\"", url, err.text);
        } else {
            url_compare(v, &c);
        }
        json_object_foreach (env, name, value)
            unsetenv(name);
    }
    vectors_close(all);
}

static int sealed_task_fits(const json_t *v)
{
    char *json = json_dumps(json_object_get(v, "task"), 0);
    stint_task *t = stint_task_from_json(json, strlen(json), NULL, NULL);
    int fits = t != NULL && strcmp(t->text, text_of(v, "text")) == 0 &&
               strcmp(t->rules, text_of(v, "rules")) == 0;
    stint_task_free(t);
    free(json);
    return fits;
}

static int opened_fits(const json_t *v)
{
    char why[KEYRING_WHY];
    json_t *o = json_pack("{s:s}", "sealed", text_of(v, "sealed"));
    const json_t *opens = json_object_get(v, "opens");
    const char *locked = text_of(opens, "locked");
    int fits = seal_open(NULL, text_of(v, "context"), o, why) == 0
                   ? json_equal(o, opens)
                   : locked != NULL && strcmp(why, locked) == 0;
    json_decref(o);
    return fits;
}

static int key_file_fits(const json_t *v)
{
    struct keyring k;
    const char *got = keyring_parse(&k, text_of(v, "file"));
    const char *wanted = text_of(v, "error");
    return got && wanted ? strcmp(got, wanted) == 0 : got == wanted;
}

TEST(payloads_are_encrypted_and_decrypted)
{
    json_t *all = vectors_load("seal.json"), *v;
    size_t i;
    setenv("STINT_KEY_FILE", VECTORS_DIR "/seal.keys", 1);
    json_array_foreach (all, i, v)
        if (!(text_of(v, "file")     ? key_file_fits(v)
              : text_of(v, "sealed") ? opened_fits(v)
                                     : sealed_task_fits(v)))
            FAILED("%s", text_of(v, "name"));
    unsetenv("STINT_KEY_FILE");
    vectors_close(all);
}

TEST_MAIN(NO_FIXTURES)
