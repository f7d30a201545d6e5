/* SPDX-License-Identifier: MIT */
/* stint doctor: checks how Redis is set up, and lists the troubles. */
#include <string.h>

#include "cli.h"

const char cmd_doctor_usage[] =
    "usage: stint doctor [options]\n"
    "\n"
    "Checks how Redis is set up, lists all problems with their codes, and\n"
    "says what to do. It changes nothing. The exit status is 1 if there is\n"
    "a fault. A problem that follows from another is listed under it.\n"
    "\n"
    "  --durability N    Report a fault if Redis keeps less than this\n"
    "                    level, which is 1, 2 or 3.\n";

enum { AFFECTED_SHOWN = 5, ALIKE_SHOWN = 5 };

struct doctor_out {
    bool json;
    json_t *findings;
};

static const char *text_of(const json_t *finding, const char *name)
{
    return json_string_value(json_object_get(finding, name));
}

/* Returns the finding that is the cause of a trouble, or NULL. Of several, it
 * prefers the one of the trouble's group. */
static json_t *cause_find(const json_t *findings, const struct stint_trouble *t)
{
    json_t *found = NULL, *one;
    size_t i;
    json_array_foreach (findings, i, one) {
        const char *code = text_of(one, "code"), *group = text_of(one, "group");
        if (code && !strcmp(code, t->cause) &&
            (!found ||
             (group && t->group_name && !strcmp(group, t->group_name))))
            found = one;
    }
    return found;
}

static int finding_keep(const struct stint_finding *f, void *arg)
{
    struct doctor_out *o = arg;
    const struct stint_trouble *t = o->json ? NULL : f->trouble;
    json_t *finding = finding_json(f);
    json_t *cause = t && t->cause ? cause_find(o->findings, t) : NULL;
    if (t) {
        json_put(finding, "error", json_of_text(t->error));
        json_put(finding, "group", json_of_text(t->group_name));
        json_put(finding, "affects", json_new_array());
    }
    json_add(cause ? json_object_get(cause, "affects") : o->findings, finding);
    return 0;
}

static void sentence_print(const json_t *finding)
{
    cell_print(text_of(finding, "text"), 0);
    if (text_of(finding, "code"))
        printf(" [%s]", text_of(finding, "code"));
    putchar('\n');
}

static void finding_print(const json_t *finding)
{
    static const char *const details[] = {"error", "advice"};
    const json_t *affects = json_object_get(finding, "affects");
    size_t n = json_array_size(affects);
    cell_print(text_of(finding, "state"), 9);
    cell_print(text_of(finding, "name"), 13);
    sentence_print(finding);
    for (size_t i = 0; i < sizeof details / sizeof *details; i++)
        if (text_of(finding, details[i])) {
            cell_print("", 22);
            cell_print(text_of(finding, details[i]), 0);
            putchar('\n');
        }
    for (size_t i = 0; i < n && i < AFFECTED_SHOWN; i++) {
        printf("%22s%s", "", i == 0 ? "affects: " : "         ");
        sentence_print(json_array_get(affects, i));
    }
    if (n > AFFECTED_SHOWN)
        printf("%31sand %zu more, which --json lists\n", "",
               n - AFFECTED_SHOWN);
}

/* Returns how many of the findings from `from` to before `to` have this code. */
static size_t code_count(const json_t *findings, size_t from, size_t to,
                         const char *code)
{
    size_t n = 0;
    for (size_t i = from; code && i < to; i++) {
        const char *other = text_of(json_array_get(findings, i), "code");
        n += other && !strcmp(other, code);
    }
    return n;
}

/* Of the findings with the same code, this prints only the first ones. */
static void findings_print(const json_t *findings)
{
    size_t n = json_array_size(findings);
    for (size_t i = 0; i < n; i++) {
        const json_t *finding = json_array_get(findings, i);
        const char *code = text_of(finding, "code");
        size_t before = code_count(findings, 0, i, code);
        if (before < ALIKE_SHOWN) {
            finding_print(finding);
        } else if (before == ALIKE_SHOWN) {
            cell_print(text_of(finding, "state"), 9);
            cell_print(text_of(finding, "name"), 13);
            printf("and %zu more, which --json lists [%s]\n",
                   code_count(findings, i, n, code), code);
        }
    }
}

static int doctor_show(const struct common *common, int64_t durability)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct doctor_out o = {common->json, json_new_array()};
    int level = 0;
    size_t faults = 0;
    int rc = stint_doctor(s, (int)durability, finding_keep, &o, &level, &faults,
                          &err);
    if (o.json) {
        json_t *all = json_new_object();
        json_put(all, "findings", json_incref(o.findings));
        json_put(all, "durability", json_of_number(level));
        json_put(all, "faults", json_of_number((int64_t)faults));
        json_print(all);
    }
    if (!o.json)
        findings_print(o.findings);
    json_decref(o.findings);
    if (rc)
        status = error_print(&err);
    else if (faults)
        status = EXIT_FAILED;
    stint_close(s);
    return status;
}

int cmd_doctor_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int64_t durability = 0;
    const struct option_row rows[] = {
        {"durability", OPTION_COUNT, &durability}};
    int status = options_parse(c, rows, 1, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0 && (durability < 0 || durability > 3))
        status = usage_fail(c, "--durability is 1, 2 or 3");
    if (status < 0)
        status = doctor_show(&common, durability);
    words_free(&common.words);
    return status;
}
