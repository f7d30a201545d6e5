/* SPDX-License-Identifier: MIT */
/* The codec of tasks: every wrong field is reported, every range has its edge,
 * and the rules' texts are those worked out by hand. */
#include "../test.h"
#include "bounds.h"
#include "task/task.h"
#include "task/task_edit.h"
#include "task/task_fields.h"
#include "task/task_run_text.h"

static stint_task *read_task(const char *json, struct stint_errors *errors)
{
    struct stint_err err = {0};
    stint_task *t = stint_task_from_json(json, strlen(json), errors, &err);
    assert_int_equal(err.code, t != NULL ? STINT_OK : STINT_INVALID);
    return t;
}

static void assert_rules(const char *options, const char *rules)
{
    struct stint_errors errors;
    char json[400];
    snprintf(json, sizeof(json), "{\"function\":\"f\"%s%s}",
             *options ? "," : "", options);
    stint_task *t = read_task(json, &errors);
    assert_non_null(t);
    assert_string_equal(t->rules, rules);
    stint_task_free(t);
}

static void assert_refused(const char *options, const char *field)
{
    struct stint_errors errors;
    char json[400];
    snprintf(json, sizeof(json), "{\"function\":\"f\",%s}", options);
    assert_null(read_task(json, &errors));
    assert_int_equal(errors.n, 1);
    assert_string_equal(errors.at[0].field, field);
}

TEST(test_all_at_once)
{
    struct stint_errors errors;
    assert_null(read_task("{\"args\":{},\"timeout\":0,\"repeats\":1.5,"
                          "\"wat\":1,\"immediate\":1}",
                          &errors));
    assert_int_equal(errors.n, 6);
    assert_string_equal(errors.at[0].field, "function");
    assert_string_equal(errors.at[4].field, "wat");
    assert_string_equal(errors.at[4].text, "unknown option");
    assert_null(read_task("[1]", &errors));
    assert_null(read_task("{", &errors));
    assert_null(read_task("{\"function\":\"f\",\"function\":\"g\"}", &errors));
}

TEST(test_ranges)
{
    assert_refused("\"timeout\":0", "timeout");
    assert_refused("\"timeout\":315576001", "timeout");
    assert_refused("\"repeats\":-1", "repeats");
    assert_refused("\"period\":-0.001", "period");
    assert_refused("\"period\":\"1\"", "period");
    assert_refused("\"retry_failed\":-2", "retry_failed");
    assert_refused("\"retry_delay\":-1", "retry_delay");
    assert_refused("\"retry_backoff\":0.99", "retry_backoff");
    assert_refused("\"retry_backoff\":100.1", "retry_backoff");
    assert_refused("\"retry_max_delay\":-1", "retry_max_delay");
    assert_refused("\"priority\":101", "priority");
    assert_refused("\"priority\":-101", "priority");
    assert_refused("\"disabled\":0", "disabled");
    assert_refused("\"result_ttl\":-1", "result_ttl");
    assert_refused("\"id\":\"a b\"", "id");
    assert_refused("\"id\":\"\"", "id");
    assert_refused("\"task_name\":\"a\\nb\"", "task_name");
    assert_refused("\"group_name\":\"a:b\"", "group_name");
    assert_refused("\"start_time\":\"soon\"", "start_time");
    assert_refused("\"stop_time\":-1", "stop_time");
}

TEST(test_rules)
{
    assert_rules("", "");
    assert_rules("\"timeout\":5,\"period\":60,\"repeats\":1", "period=60000");
    assert_rules("\"repeats\":0", "repeats=0");
    assert_rules("\"period\":0.5", "period=500");
    assert_rules("\"prevent_drift\":true", "drift=1");
    assert_rules("\"retry_failed\":-1", "retry=-1");
    assert_rules("\"retry_delay\":0", "delay=0");
    assert_rules("\"retry_backoff\":1.5", "backoff=1.5");
    assert_rules("\"retry_backoff\":100", "backoff=100");
    assert_rules("\"retry_max_delay\":10", "cap=10000");
    assert_rules("\"priority\":5", "level=5");
    assert_rules("\"priority\":-3", "level=-3");
    assert_rules("\"immediate\":true", "level=0.5");
    assert_rules("\"priority\":5,\"immediate\":true", "level=5.5");
    assert_rules("\"priority\":-3,\"immediate\":true", "level=-2.5");
    assert_rules("\"priority\":-1,\"immediate\":true", "level=-0.5");
    assert_rules("\"disabled\":true", "disabled=1");
    assert_rules("\"result_ttl\":1", "ttl=1000");
    assert_rules("\"discard_results\":true", "discard=1");
    assert_rules("\"repeats\":2,\"period\":1,\"retry_failed\":2",
                 "repeats=2 period=1000 retry=2");
}

TEST(test_depth)
{
    for (int depth = 64; depth <= 65; depth++) {
        struct stint_errors errors;
        char json[200] = "{\"function\":\"f\",\"args\":";
        size_t n = strlen(json);
        memset(json + n, '[', (size_t)depth);
        memset(json + n + depth, ']', (size_t)depth);
        json[n + 2 * (size_t)depth] = '}';
        stint_task *t = read_task(json, &errors);
        assert_int_equal(t != NULL, depth == 64);
        stint_task_free(t);
    }
}

TEST(test_timeout_of_60)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    o.function = "f";
    stint_task *t = stint_task_new(&o, NULL, NULL);
    assert_string_equal(t->text, "f {}");
    stint_task_free(t);
    o.timeout_s = 60;
    t = stint_task_new(&o, NULL, NULL);
    assert_string_equal(t->text, "f {\"timeout\":60}");
    stint_task_free(t);
}

TEST(test_options)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_errors errors;
    struct stint_err err = {0};
    o.function = "f";
    o.args = "[1, 2.5]";
    o.vars = "{}";
    o.timeout_s = 30;
    o.start_time = "+45s";
    o.stop_time = "1700000000";
    stint_task *t = stint_task_new(&o, &errors, &err);
    assert_non_null(t);
    assert_string_equal(t->text, "f {\"args\":[1,2.5],\"timeout\":30}");
    assert_int_equal(t->text_len, strlen(t->text));
    assert_string_equal(t->start, "+45000");
    assert_string_equal(t->stop, "1700000000000");
    assert_string_equal(t->group, "main");
    stint_task_free(t);
    o.args = "[1,";
    o.vars = "[]";
    o.retry_delay_s = -2;
    assert_null(stint_task_new(&o, &errors, &err));
    assert_int_equal(errors.n, 3);
    assert_string_equal(errors.at[0].field, "args");
}

TEST(test_too_big)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_errors errors;
    struct stint_err err = {0};
    char *args = malloc(PAYLOAD_BYTES_MAX + 10);
    memset(args, ' ', PAYLOAD_BYTES_MAX + 10);
    memset(args + 2, 'x', PAYLOAD_BYTES_MAX);
    memcpy(args, "[\"", 2);
    memcpy(args + PAYLOAD_BYTES_MAX + 2, "\"]", 3);
    o.function = "f";
    o.args = args;
    assert_null(stint_task_new(&o, &errors, &err));
    assert_string_equal(errors.at[0].field, "args");
    free(args);
}

TEST(test_id)
{
    char a[STINT_ID_LEN + 1], b[STINT_ID_LEN + 1];
    task_id_make(a);
    task_id_make(b);
    assert_int_equal(strlen(a), 26);
    assert_int_equal(strspn(a, "0123456789abcdefghjkmnpqrstvwxyz"), 26);
    assert_true(a[0] <= '7');
    assert_true(strncmp(a, b, 9) <= 0); /* the milliseconds */
    assert_string_not_equal(a, b);
}

TEST(test_state)
{
    const char *text = "RUNNING 12 7 w.1.a 100 200 0 begin=90 expire=900 "
                       "repeats=3 period=5 drift=1 level=-2.5 run=2 lost=1";
    struct task_state st;
    assert_int_equal(task_state_decode(&st, text, strlen(text)), 0);
    assert_string_equal(st.status, "RUNNING");
    assert_string_equal(st.ticket, "12 7");
    assert_string_equal(st.worker, "w.1.a");
    assert_int_equal(st.next_ms, 100);
    assert_int_equal(st.start_ms, 200);
    assert_int_equal(st.begin_ms, 90);
    assert_int_equal(st.expire_ms, 900);
    assert_int_equal(st.period_ms, 5);
    assert_int_equal(st.times_run, 2);
    assert_int_equal(st.lost, 1);
    assert_true(st.prevent_drift && !st.disabled);
    assert_int_equal(task_state_decode(&st, NULL, 0), 0);
    assert_string_equal(st.status, "QUEUED");
    assert_int_equal(st.period_ms, 60000);
    assert_int_equal(task_state_decode(&st, "RUNNING 12", 10), -1);
}

static void run_ends_with(const char *id, const char *record, const char *end)
{
    struct task_state st;
    assert_int_equal(task_state_decode(&st, record, strlen(record)), 0);
    json_t *o = task_run_json(id, "main", "f {}", 4, &st);
    char *text = json_dumps(o, JSON_COMPACT);
    char *copied = task_run_text(id, "main", "f {}", 4, &st);
    assert_string_equal(copied, text);
    assert_string_equal(text + strlen(text) - strlen(end), end);
    free(copied);
    free(text);
    json_decref(o);
}

TEST(test_run_json_of_a_workflow)
{
    char made[STINT_ID_LEN + 1];
    task_id_make(made);
    run_ends_with(made, "RUNNING 9 1 w 5 6 0",
                  "\"start_time\":\"1970-01-01T00:00:00.005Z\"}");
    run_ends_with("x", "RUNNING 9 1 w 5 6 0",
                  "\"queued_time\":\"1970-01-01T00:00:00.005Z\"}");
    run_ends_with("x", "RUNNING 9 1 w 5 6 0 begin=4 queued=3 steps=7",
                  "\"queued_time\":\"1970-01-01T00:00:00.003Z\","
                  "\"workflow\":{\"generation\":0,\"steps\":7}}");
    run_ends_with(made, "RUNNING 9 1 w 5 6 0 gen=2",
                  "Z\",\"workflow\":{\"generation\":2,\"steps\":0}}");
}

TEST(test_run_json)
{
    const char *task = "f {\"vars\":{\"a\":1}}";
    struct task_state st;
    assert_int_equal(task_state_decode(&st, "RUNNING 9 1 w 0 1 0 failed=2", 28),
                     0);
    json_t *o = task_run_json("x", "main", task, strlen(task), &st);
    char *text = json_dumps(o, JSON_COMPACT);
    assert_string_equal(text,
                        "{\"function\":\"f\",\"vars\":{\"a\":1},\"args\":[],"
                        "\"task_name\":\"f\",\"timeout\":60,\"id\":\"x\","
                        "\"group_name\":\"main\",\"fence\":9,\"attempt\":3,"
                        "\"is_last_attempt\":true,"
                        "\"run_id\":\"x@9\",\"times_run\":0,\"times_failed\":2,"
                        "\"start_time\":\"1970-01-01T00:00:00.000Z\"}");
    char *copied = task_run_text("x", "main", task, strlen(task), &st);
    assert_string_equal(copied, text);
    assert_null(task_run_text("x", "main", "f {\"id\":1}", 10, &st));
    assert_null(task_run_text("x", "main", "f {\"a\":", 7, &st));
    free(copied);
    free(text);
    json_decref(o);
    st.times_past = 2; /* of earlier runs of the series */
    assert_int_equal(task_attempt(&st), 1);
    assert_null(task_run_json("x", "main", "-", 1, &st));
    assert_null(task_run_json("x", "main", "f", 1, &st));
    assert_null(task_run_json("x", "main", "f g {}", 6, &st));
    assert_null(task_run_json("x", "main", "f {\"a\":", 7, &st));
    assert_null(task_run_json("x", "main", " {}", 3, &st));
}

TEST(test_the_last_attempt)
{
    static const struct {
        const char *record;
        int is_last;
    } cases[] = {{"RUNNING 9 1 w 0 1 0", 1},
                 {"RUNNING 9 1 w 0 1 0 retry=2 failed=1", 0},
                 {"RUNNING 9 1 w 0 1 0 retry=2 failed=2", 1},
                 {"RUNNING 9 1 w 0 1 0 retry=2 failed=3 past=3", 0},
                 {"RUNNING 9 1 w 0 1 0 retry=-1 failed=9", 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct task_state st;
        const char *record = cases[i].record;
        assert_int_equal(task_state_decode(&st, record, strlen(record)), 0);
        assert_int_equal(task_attempt_is_last(&st), cases[i].is_last);
    }
}

/* The options, out of what Redis would keep of a task that was queued so. */
static json_t *options_back(const char *json)
{
    char record[1024];
    struct task_state st;
    struct stint_errors errors;
    stint_task *t = read_task(json, &errors);
    assert_non_null(t);
    snprintf(record, sizeof(record), "QUEUED 0 - - 0 0 0%s%s",
             t->rules[0] != '\0' ? " " : "", t->rules);
    assert_int_equal(task_state_decode(&st, record, strlen(record)), 0);
    json_t *task = task_text_load(t->text, t->text_len);
    char *text = task_options_write(task, &st, record, strlen(record));
    assert_non_null(text);
    json_t *back = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(back);
    free(text);
    json_decref(task);
    stint_task_free(t);
    return back;
}

static double unset_number(const struct field *d)
{
    static const struct stint_task_options unset = STINT_TASK_OPTIONS_INIT;
    const void *at = (const char *)&unset + d->public_at;
    if (d->form == FORM_NUMBER)
        return *(const double *)at;
    return d->public_size == sizeof(int) ? *(const int *)at
                                         : (double)*(const int64_t *)at;
}

/* A member that is as STINT_TASK_OPTIONS_INIT has it counts as not given. So
 * that value must be the default, or one that no user can ask for. */
TEST(test_the_public_struct_begins_with_the_defaults)
{
    for (size_t i = 0; i < FIELDS_N; i++) {
        const struct field *d = &option_table[i];
        if (d->form != FORM_NUMBER && d->form != FORM_COUNT)
            continue;
        const char *usual = d->kind == FIELD_TIMEOUT ? "60" : d->usual;
        if (unset_number(d) >= d->min &&
            (usual == NULL || unset_number(d) != strtod(usual, NULL)))
            fail_msg("STINT_TASK_OPTIONS_INIT is wrong for %s", d->name);
    }
}

TEST(test_a_batch_may_be_named_0)
{
    static const char record[] = "QUEUED 0 - - 5 0 0 batch=0";
    struct task_state st;
    assert_int_equal(task_state_decode(&st, record, strlen(record)), 0);
    assert_true(st.is_member);
}

/* Every option, at a value that is not its default, comes back as it was. */
TEST(test_options_come_back)
{
    static const char json[] =
        "{\"function\":\"f\",\"timeout\":2.5,\"repeats\":7,\"period\":0.25,"
        "\"prevent_drift\":true,\"retry_failed\":-1,\"retry_delay\":4,"
        "\"retry_backoff\":1.5,\"retry_max_delay\":90,\"immediate\":true,"
        "\"priority\":-3,\"disabled\":true,\"result_ttl\":11,"
        "\"discard_results\":true,\"cronline\":\"0 3 * * *\","
        "\"timezone\":\"UTC\",\"max_crashes\":-1,"
        "\"depends_on\":[\"a\",\"g/b\"],\"on_dependency\":\"run\","
        "\"broadcast\":true,\"sync_output\":0.5,"
        "\"durability\":\"replicas=2\",\"tags\":[\"x\",\"y\"],\"missed\":"
        "\"one\","
        "\"batch\":\"b\",\"after_batch\":\"c\","
        "\"caller\":\"g~2/w@17\",\"detached\":true,\"failed_ttl\":12,"
        "\"on_failure\":\"next\",\"unique\":\"a\\\"b\",\"unique_for\":2.5,"
        "\"on_duplicate\":\"replace\",\"traceparent\":"
        "\"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01\"}";
    json_t *given = json_loads(json, 0, NULL), *back = options_back(json);
    const struct field *d;
    assert_non_null(given);
    for (size_t i = 0; (d = task_field_at(i)) != NULL; i++) {
        if (!d->is_shown || d->kind == FIELD_LIMITS || d->kind == FIELD_COSTS)
            continue; /* a member of the status by itself; see below */
        if (json_object_get(given, d->name) == NULL)
            fail_msg("%s is not in this test", d->name);
        if (!json_equal(json_object_get(given, d->name),
                        json_object_get(back, d->name)))
            fail_msg("%s comes back otherwise", d->name);
    }
    json_decref(given);
    json_decref(back);
    back = options_back("{\"function\":\"f\",\"limits\":[\"api/a\"],"
                        "\"costs\":{\"api\":7}}");
    assert_int_equal(json_integer_value(json_object_get(
                         json_object_get(back, "costs"), "api")),
                     7);
    assert_string_equal(/* a broadcast has none */
                        json_string_value(
                            json_array_get(json_object_get(back, "limits"), 0)),
                        "api/a");
    json_decref(back);
    back = options_back("{\"function\":\"f\"}");
    char *usual = json_dumps(back, JSON_COMPACT);
    assert_string_equal(
        usual,
        "{\"timeout\":null,\"repeats\":1,\"period\":60,"
        "\"prevent_drift\":false,\"retry_failed\":0,\"retry_delay\":null,"
        "\"retry_backoff\":1,\"retry_max_delay\":3600,\"immediate\":false,"
        "\"priority\":0,\"disabled\":false,\"result_ttl\":86400,"
        "\"discard_results\":false,\"cronline\":null,\"timezone\":null,"
        "\"max_crashes\":3,\"depends_on\":[],\"on_dependency\":\"fail\","
        "\"broadcast\":false,\"sync_output\":0,\"durability\":1,"
        "\"tags\":[],\"traceparent\":null,\"missed\":\"one\","
        "\"batch\":null,\"after_batch\":null,"
        "\"on_failure\":\"end\",\"limits\":[],\"unique\":false,"
        "\"unique_for\":0,"
        "\"on_duplicate\":\"keep\",\"caller\":null,\"detached\":false,"
        "\"failed_ttl\":1209600,\"costs\":null}");
    free(usual);
    json_decref(back);
}

static void assert_edited(const char *changes, const char *text)
{
    struct stint_errors errors = {0};
    struct stint_err err = {0};
    json_t *o = task_edit_read(changes, &errors, &err);
    stint_task *t = task_edit("a", "QUEUED 0 - - 5000 0 0 begin=5000",
                              "f {\"args\":[1],\"context\":{\"tenant\":7}}", o,
                              &errors, &err);
    assert_non_null(t);
    assert_string_equal(t->text, text);
    assert_string_equal(t->start, "5000");
    stint_task_free(t);
    json_decref(o);
}

TEST(test_an_edit_keeps_the_context_and_a_start_in_1970)
{
    assert_edited("{\"args\":[2]}",
                  "f {\"args\":[2],\"context\":{\"tenant\":7}}");
    assert_edited("{\"timeout\":5}",
                  "f {\"args\":[1],\"context\":{\"tenant\":7},\"timeout\":5}");
    assert_refused("\"context\":[]", "context");
}

TEST_MAIN(NO_FIXTURES)
