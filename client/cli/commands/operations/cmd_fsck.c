/* SPDX-License-Identifier: MIT */
/* stint fsck: checks all keys, and with --repair puts right what it finds. */
#include "cli.h"

#include <inttypes.h>

#include "text/plural.h"

const char cmd_fsck_usage[] =
    "usage: stint fsck [options]\n"
    "\n"
    "Checks all keys, a few at a time, and prints every fault. It changes\n"
    "nothing without --repair. The exit status is 1 if faults are left.\n"
    "\n"
    "  --repair          Repair the faults. Workers may go on meanwhile.\n"
    "                    Data that cannot be repaired is named and set\n"
    "                    aside, never deleted.\n"
    "  --quarantine      List what repairs have set aside.\n";

struct fsck {
    bool json, repair;
    json_t *faults; /* json */
    struct progress progress;
    size_t total;
};

/* ---- Faults ------------------------------------------------------------- */

static const char *mend_word(enum stint_mend mend)
{
    static const char *const words[] = {[STINT_LEFT] = "left",
                                        [STINT_MENDED] = "mended",
                                        [STINT_SET_ASIDE] = "set aside"};
    return words[mend];
}

static void fault_print(const char *group, const char *fault,
                        enum stint_mend mend, void *arg)
{
    struct fsck *f = arg;
    if (f->json) {
        json_t *o = json_new_object();
        json_put(o, "group", json_of_text(group));
        json_put(o, "fault", json_of_text(fault));
        if (f->repair)
            json_put(o, "repair", json_of_text(mend_word(mend)));
        json_add(f->faults, o);
        return;
    }
    cell_print(group ? group : "-", 0);
    fputs(": ", stdout);
    cell_print(fault, 0);
    if (f->repair)
        printf(": %s", mend == STINT_MENDED ? "fixed" : mend_word(mend));
    putchar('\n');
}

static void step_show(uint64_t checked, void *arg)
{
    struct fsck *f = arg;
    progress_update((size_t)checked, f->total, &f->progress);
}

static int stats_add(const struct stint_stats *t, void *arg)
{
    size_t *total = arg;
    *total += (size_t)(t->queued + t->assigned + t->running + t->retained);
    return 0;
}

static void sum_print(struct fsck *f, const struct stint_repaired *sum)
{
    if (f->json) {
        json_t *o = json_new_object();
        json_put(o, "faults", f->faults);
        json_put(o, "checked", json_of_number((int64_t)sum->checked));
        if (f->repair) {
            json_put(o, "mended", json_of_number((int64_t)sum->mended));
            json_put(o, "set_aside", json_of_number((int64_t)sum->set_aside));
            json_put(o, "left", json_of_number((int64_t)sum->left));
        }
        json_print(o);
        return;
    }
    printf("checked %" PRIu64 " %s, %" PRIu64 " %s", sum->checked,
           plural(sum->checked, "task", "tasks"), sum->faults,
           plural(sum->faults, "fault", "faults"));
    if (f->repair)
        printf(": %" PRIu64 " fixed, %" PRIu64 " set aside, %" PRIu64 " left",
               sum->mended, sum->set_aside, sum->left);
    putchar('\n');
}

static int faults_show(stint *s, struct fsck *f)
{
    struct stint_err err = {0};
    struct stint_repaired sum = STINT_REPAIRED_INIT;
    struct stint_repair_options o = STINT_REPAIR_OPTIONS_INIT;
    o.is_dry = !f->repair;
    o.on_fault = fault_print;
    o.on_step = step_show;
    o.arg = f;
    progress_start(&f->progress, 0);
    if (f->progress.on && stint_stats(s, NULL, stats_add, &f->total, &err))
        return error_print(&err);
    if (f->json)
        f->faults = json_new_array();
    int rc = stint_repair(s, &o, &sum, &err);
    progress_end(&f->progress);
    if (!rc || f->json)
        sum_print(f, &sum);
    if (rc)
        return error_print(&err);
    return sum.left ? EXIT_FAILED : EXIT_DONE;
}

/* ---- The quarantine ------------------------------------------------------ */

static int entry_print(const char *group, const char *name, const char *what,
                       void *arg)
{
    struct fsck *f = arg;
    if (f->json) {
        json_t *o = json_new_object();
        json_put(o, "group", json_of_text(group));
        json_put(o, "name", json_of_text(name));
        json_put(o, "entry", json_of_value(what));
        json_print(o);
    } else {
        cell_print(group ? group : "-", 0);
        fputs(": ", stdout);
        cell_print(name, 0);
        fputs(": ", stdout);
        cell_print(what, 0);
        putchar('\n');
    }
    return ferror(stdout);
}

static int quarantine_show(stint *s, struct fsck *f)
{
    struct stint_err err = {0};
    return stint_quarantine(s, entry_print, f, &err) ? error_print(&err)
                                                     : EXIT_DONE;
}

int cmd_fsck_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int repair = 0, quarantine = 0;
    const struct option_row rows[] = {
        {"repair", OPTION_FLAG, &repair},
        {"quarantine", OPTION_FLAG, &quarantine},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0 && repair && quarantine)
        status = usage_fail(c, "--repair and --quarantine are two things");
    stint *s = status < 0 ? common_open(&common, &status) : NULL;
    if (s) {
        struct fsck f = {.json = common.json, .repair = repair};
        status = quarantine ? quarantine_show(s, &f) : faults_show(s, &f);
        stint_close(s);
    }
    words_free(&common.words);
    return status;
}
