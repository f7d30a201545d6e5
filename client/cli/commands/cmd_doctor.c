/* SPDX-License-Identifier: MIT */
/* stint doctor: checks how Redis is set up, and lists the troubles. */
#include "cli.h"

const char cmd_doctor_usage[] =
    "usage: stint doctor [options]\n"
    "\n"
    "Checks how Redis is set up, lists all troubles with their codes, and\n"
    "says what to do. It changes nothing. The exit status is 1 if there is\n"
    "a fault.\n"
    "\n"
    "  --durability N    Report a fault if Redis keeps less than this\n"
    "                    level, which is 1, 2 or 3.\n";

struct doctor_out {
    bool json;
    json_t *findings;
};

static int finding_print(const struct stint_finding *f, void *arg)
{
    struct doctor_out *o = arg;
    if (o->json) {
        json_add(o->findings, finding_json(f));
        return 0;
    }
    cell_print(finding_word(f), 9);
    cell_print(f->name, 13);
    cell_print(f->text, 0);
    if (f->trouble)
        printf(" [%s]", f->trouble->code);
    putchar('\n');
    if (f->trouble && f->trouble->error) {
        cell_print("", 22);
        cell_print(f->trouble->error, 0);
        putchar('\n');
    }
    if (f->advice) {
        cell_print("", 22);
        cell_print(f->advice, 0);
        putchar('\n');
    }
    return ferror(stdout);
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
    int rc = stint_doctor(s, (int)durability, finding_print, &o, &level,
                          &faults, &err);
    if (o.json) {
        json_t *all = json_new_object();
        json_put(all, "findings", json_incref(o.findings));
        json_put(all, "durability", json_of_number(level));
        json_put(all, "faults", json_of_number((int64_t)faults));
        json_print(all);
    }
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
