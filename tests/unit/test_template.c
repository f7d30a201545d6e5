/* SPDX-License-Identifier: MIT */
/* Templates: what may stand in braces, and what becomes of it; and what the
 * children's environment has of ours. */
#include <jansson.h>

#include "../test.h"
#include "run/base/string_list.h"
#include "run/environment.h"
#include "run/executor.h"
#include "run/program/template.h"

#define TASK                                                                   \
    "{\"id\":\"t1\",\"args\":[\"a b\",7,{\"k\":[1,2]}],"                       \
    "\"vars\":{\"size\":\"10x10\",\"n\":null}}"
#define PARENTS                                                                \
    "{\"p1\":{\"status\":\"COMPLETED\",\"result\":\"a string\"},"              \
    "\"other/a.b\":{\"status\":\"FAILED\",\"result\":null},"                   \
    "\"x.result\":{\"status\":\"COMPLETED\",\"result\":{\"n\":[0,false]}},"    \
    "\"x\":{\"status\":\"COMPLETED\",\"result\":0},"                           \
    "\"gone\":{\"status\":\"GONE\"}}"

struct fixture {
    struct run run;
    struct program program;
    char *argv[3];
};

static void setup(struct fixture *f, const char *parents)
{
    memset(f, 0, sizeof(*f));
    f->run.id = "t1";
    f->run.function = "fn";
    f->run.fence = 42;
    f->run.attempt = 2;
    f->run.json = TASK;
    f->run.json_len = strlen(TASK);
    if (parents) {
        f->run.parents = json_loads(parents, 0, NULL);
        assert_non_null(f->run.parents);
    }
    f->argv[0] = (char *)"x";
    f->program.argv = f->argv;
}

static void teardown(struct fixture *f)
{
    json_decref(f->run.task);
    json_decref(f->run.parents);
}

static void assert_filled(struct fixture *f, const char *element,
                          const char *expected)
{
    struct stint_err err = {STINT_OK, ""};
    char **argv;

    f->argv[1] = (char *)element;
    assert_int_equal(program_check(&f->program, &err), 0);
    argv = template_fill(&f->program, &f->run, &err);
    assert_non_null(argv);
    assert_string_equal(argv[0], "x");
    assert_non_null(argv[1]);
    assert_string_equal(argv[1], expected);
    assert_null(argv[2]);
    string_list_free(argv);
}

static void assert_unfilled(struct fixture *f, const char *element,
                            const char *why)
{
    struct stint_err err = {STINT_OK, ""};

    f->argv[1] = (char *)element;
    assert_int_equal(program_check(&f->program, &err), 0);
    assert_null(template_fill(&f->program, &f->run, &err));
    assert_string_equal(err.text, why);
}

TEST(test_task)
{
    struct fixture f;
    struct stint_err err = {STINT_OK, ""};
    char **argv;

    setup(&f, NULL);
    assert_filled(&f, "no braces", "no braces");
    assert_filled(&f, "{args.0}{args.1}", "a b7");
    assert_filled(&f, "<{args}>", "<a b 7 {\"k\":[1,2]}>");
    assert_filled(&f, "{vars.size}!{step.state}", "10x10!null");
    assert_unfilled(&f, "/data/{vars.n}/x", "vars.n is null");
    assert_unfilled(&f, "{vars.n}", "vars.n is null");
    assert_unfilled(&f, "{args.3}", "args.3 is missing");
    assert_unfilled(&f, "{vars.none}", "vars.none is missing");
    f.argv[1] = (char *)"{args}";
    argv = template_fill(&f.program, &f.run, &err);
    assert_string_equal(argv[1], "a b");
    assert_string_equal(argv[2], "7");
    assert_string_equal(argv[3], "{\"k\":[1,2]}");
    assert_null(argv[4]);
    string_list_free(argv);
    teardown(&f);
}

TEST(test_parents)
{
    struct fixture f;

    setup(&f, PARENTS);
    assert_filled(&f, "{parents.p1.result}", "a string");
    assert_filled(&f, "-i={parents.p1.result},{parents.p1.status}.",
                  "-i=a string,COMPLETED.");
    assert_filled(&f, "{parents.other/a.b.result}", "null");
    assert_filled(&f, "{parents.other/a.b.status}", "FAILED");
    assert_filled(&f, "{parents.a.b.status}", "FAILED"); /* by its id alone */
    assert_filled(&f, "{parents.x.result}", "0");
    assert_filled(&f, "{parents.x.result.result}", "{\"n\":[0,false]}");
    assert_filled(&f, "{parents.x.result.status}", "COMPLETED");
    assert_filled(&f, "{parents.gone.result}", "null");
    assert_unfilled(&f, "/data/{parents.gone.result}",
                    "parents.gone.result is null");
    assert_filled(&f, "{parents.gone.status}", "GONE");
    assert_unfilled(&f, "{parents.p2.result}", "parents.p2.result is missing");
    assert_unfilled(&f, "{parents.other/p1.status}",
                    "parents.other/p1.status is missing");
    teardown(&f);
}

TEST(test_no_parents)
{
    struct fixture f;

    setup(&f, NULL);
    assert_unfilled(&f, "{parents.p1.status}", "parents.p1.status is missing");
    teardown(&f);
    setup(&f, "{\"p1\":{\"status\":\"COMPLETED\"}}");
    json_object_set_new(json_object_get(f.run.parents, "p1"), "result",
                        json_stringn("a\0b", 3));
    assert_unfilled(&f, "{args.0}{parents.p1.result}",
                    "parents.p1.result contains a NUL byte");
    teardown(&f);
}

/* A text in their place says why they cannot be given. */
TEST(test_parents_refused)
{
    struct fixture f;

    setup(&f, NULL);
    f.run.parents = json_string("the result of p1 is gone");
    assert_unfilled(&f, "{parents.p1.result}", "the result of p1 is gone");
    assert_filled(&f, "{args.1}", "7");
    teardown(&f);
}

/* Braces that programs want for themselves, and text that is no placeholder. */
TEST(test_braces)
{
    static const char *const texts[] = {"{print $1}",
                                        "{",
                                        "}",
                                        "{}",
                                        "{foo}",
                                        "{http_code}",
                                        "{{.Names}}",
                                        "{a,b}",
                                        "${id}",
                                        "x${HOME}y",
                                        "{ \"a\": {} }",
                                        "{vars=1; print vars}",
                                        "{args,0}",
                                        "}{",
                                        "{print $1}${id}{print}",
                                        "{{foo}}"};
    static const char *const pairs[][2] = {{"{id}", "t1"},
                                           {"{\"a\":{args.1}}", "{\"a\":7}"},
                                           {"${{id}}", "${id}"},
                                           {"{{args.0}}", "{args.0}"},
                                           {"{{args}}", "{args}"},
                                           {"{{vars}}", "{vars}"},
                                           {"{{arg.0}}!{args.1}", "{arg.0}!7"},
                                           {"{{{args.1}}}", "{{args.1}}"},
                                           {"{{args.1}:1}", "{7:1}"},
                                           {"{{args.0", "{args.0"},
                                           {"{print}{args.1}", "{print}7"}};
    struct fixture f;

    setup(&f, NULL);
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        assert_filled(&f, texts[i], texts[i]);
    for (size_t i = 0; i < sizeof(pairs) / sizeof(*pairs); i++)
        assert_filled(&f, pairs[i][0], pairs[i][1]);
    teardown(&f);
}

/* What looks like a placeholder and is none; the message has the way to write
 * it as text, which is taken. */
TEST(test_check)
{
    static const char *const bad[] = {"{arg.0}",
                                      "{vars}",
                                      "{args.x}",
                                      "{args.}",
                                      "{args.0",
                                      "{vars.}",
                                      "{args[0]}",
                                      "{ args.0 }",
                                      "{Args}",
                                      "{agrs.0}",
                                      "{args.1234567}",
                                      "{parents}",
                                      "{parents.}",
                                      "{parents.p1}",
                                      "{parents.p1.output}",
                                      "{parents.p1.result.n}",
                                      "{parents.result}",
                                      "{parents..result}",
                                      "{parents.a/b/c.result}",
                                      "{parents.a b.result}",
                                      "{parents./a.status}",
                                      "{parents.g/.status}"};
    static const char *const forms[] = {"{id}",
                                        "{args}",
                                        "{args.N}",
                                        "{vars.NAME}",
                                        "{parents.ID.result}",
                                        "{parents.ID.status}"};
    struct fixture f;

    setup(&f, NULL);
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        struct stint_err err = {STINT_OK, ""};
        char text[100];

        f.argv[1] = (char *)bad[i];
        assert_int_equal(program_check(&f.program, &err), -1);
        assert_int_equal(err.code, STINT_INVALID);
        for (size_t k = 0; k < sizeof(forms) / sizeof(*forms); k++)
            assert_non_null(strstr(err.text, forms[k]));
        snprintf(text, sizeof(text),
                 "exec: %s is no placeholder (as text: "
                 "{%s%s)",
                 bad[i], bad[i], strchr(bad[i], '}') ? "}" : "");
        assert_int_equal(strncmp(err.text, text, strlen(text)), 0);
        snprintf(text, sizeof(text), "{%s%s", bad[i],
                 strchr(bad[i], '}') ? "}" : "");
        assert_filled(&f, text, bad[i]);
    }
    teardown(&f);
}

/* A long element and a long ID do not push the forms out of the message. */
TEST(test_check_long)
{
    char element[4000];
    struct stint_err err = {STINT_OK, ""};
    struct fixture f;

    setup(&f, NULL);
    memset(element, 'x', sizeof(element));
    memcpy(element, "{parents.", 9);
    memcpy(element + sizeof(element) - 9, ".result}", 9);
    f.argv[1] = element;
    assert_int_equal(program_check(&f.program, &err), -1);
    assert_non_null(strstr(err.text, "and {parents.ID.stat"));
    teardown(&f);
}

/* Splits a command at each "|". */
static void command_split(char *argv[static 12], char *text)
{
    for (int i = 0; i < 12; i++)
        argv[i] = strtok(i == 0 ? text : NULL, "|");
}

TEST(test_a_value_is_no_part_of_a_script)
{
    static const struct {
        const char *command;
        int is_refused;
    } rows[] = {{"sh|-c|printf '<%s>' {args.0}", 1},
                {"/bin/bash|-lc|{args.0} x", 1},
                {"bash|-eo|pipefail|-c|--|cat {vars.a}", 1},
                {"dash|-c|-e|{args.0}{args.1}", 1},
                {"env|A=b|timeout|5|zsh|--norc|-c|echo {id}", 1},
                {"su|app|-c|echo {args}", 1},
                {"flock|-w|5|lock|-c|echo {args}", 1},
                {"flock|lock|grep|-c|a{args}", 0},
                {"sh|-c|{args.0}", 0},
                {"sh|-c|echo \"$1\" ${id} {{args.0}}|sh|a{args.0}", 0},
                {"sh|script|-c|a{args.0}", 0},
                {"grep|-c|a{args.0}", 0},
                {"sh|-o", 0},
                {"sh|-c", 0}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct stint_err err = {STINT_OK, ""};
        char text[100], *argv[12];
        struct program program = {.argv = argv};

        strcpy(text, rows[i].command);
        command_split(argv, text);
        if (program_check(&program, &err) != -rows[i].is_refused)
            fail_msg("%s: %s", rows[i].command, err.text);
        if (i == 0)
            assert_string_equal(
                err.text,
                "exec: the shell would run {args.0} as code. Pass it as $1: "
                "[\"sh\", \"-c\", \"echo \\\"$1\\\"\", \"sh\", \"{args.0}\"]");
    }
}

TEST(test_a_value_is_no_option)
{
    static const struct {
        const char *command, *args;
        int is_refused;
    } rows[] = {{"sort|{args}", "\"a\",\"-ovictim\"", 1},
                {"sort|{args.0}.txt", "\"-ovictim\"", 1},
                {"sort|{args.0}-{args.1}", "\"\",\"ovictim\"", 1},
                {"sort|{args.0}|--", "\"--output=victim\"", 1},
                {"sort|{args}", "\"--\"", 1},
                {"sort|{args}", "-5,-0.5,\"-\",\"a-b\"", 0},
                {"sort|--|a|{args}", "\"-ovictim\"", 0},
                {"sh|-c|sort $1|sh|{args.0}", "\"-ovictim\"", 1},
                {"sh|-c|sort $1|--|{args.0}", "\"-ovictim\"", 1},
                {"env|--|sh|-c|sort $1|sh|{args.0}", "\"-ovictim\"", 1},
                {"sh|-c|sort $@|sh|--|{args}", "\"-ovictim\"", 0},
                {"sort|--key={args.0}|./{args.0}", "\"-ovictim\"", 0},
                {"{args}", "\"sort\",\"-r\"", 0}};

    for (size_t i = 0; i < 2 * sizeof(rows) / sizeof(*rows); i++) {
        struct stint_err err = {STINT_OK, ""};
        char text[100], json[100], *argv[12];
        struct program program = {.argv = argv, .allows_options = i % 2};
        struct run run = {.json = json};

        run.json_len =
            (size_t)sprintf(json, "{\"args\":[%s]}", rows[i / 2].args);
        strcpy(text, rows[i / 2].command);
        command_split(argv, text);
        char **filled = template_fill(&program, &run, &err);
        if ((filled == NULL) != (rows[i / 2].is_refused && i % 2 == 0))
            fail_msg("%s: %s", rows[i / 2].command, err.text);
        assert_true(filled || strstr(err.text, "would become an option"));
        assert_null(strstr(err.text, "victim"));
        if (!filled) /* Behind a script, "--" would shift $1. */
            assert_int_equal(strstr(err.text, "\"--\"") == NULL,
                             strstr(rows[i / 2].command, "sh|-c") != NULL);
        string_list_free(filled);
        json_decref(run.task);
    }
}

static const char *env_get(char *const *env, const char *name)
{
    size_t len = strlen(name);

    for (size_t i = 0; env[i]; i++)
        if (strncmp(env[i], name, len) == 0 && env[i][len] == '=')
            return env[i] + len + 1;
    return NULL;
}

TEST(test_env)
{
    char **inherited, **env;
    const struct confine confine = {0};
    struct fixture f;

    setenv("STINT_URL", "redis://secret", 1);
    setenv("STINT_TASK_ID", "of a worker above us", 1);
    setenv("STINT_OTHER", "stays", 1);
    setup(&f, NULL);
    inherited = env_inherit();
    assert_non_null(inherited);
    assert_null(env_get(inherited, "STINT_URL"));
    assert_null(env_get(inherited, "STINT_TASK_ID"));
    env = env_fill(inherited, "w1", "STINT_RUN_ID=t1@42", &f.run, &confine);
    assert_non_null(env);
    assert_string_equal(env[0], "STINT_RUN_ID=t1@42");
    assert_string_equal(env_get(env, "STINT_TASK_ID"), "t1");
    assert_string_equal(env_get(env, "STINT_WORKER"), "w1");
    assert_string_equal(env_get(env, "STINT_FENCE"), "42");
    assert_string_equal(env_get(env, "STINT_ATTEMPT"), "2");
    assert_string_equal(env_get(env, "STINT_FUNCTION"), "fn");
    assert_string_equal(env_get(env, "STINT_DEADLINE"),
                        "1970-01-01T00:00:00.000Z");
    assert_string_equal(env_get(env, "STINT_RESULT_FD"), "3");
    assert_string_equal(env_get(env, "STINT_OTHER"), "stays");
    assert_null(env_get(env, "STINT_URL"));
    env_free(env);
    string_list_free(inherited);
    teardown(&f);
}

TEST_MAIN(NO_FIXTURES)
