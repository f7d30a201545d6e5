/* SPDX-License-Identifier: MIT */
/* stint outbox: prints the SQL that creates the table of the outbox, and pauses
 * or resumes its relays. The packages for Python and Node.js relay that table. */
#include "cli.h"

#include <string.h>

#include "commands/record.h"
#include "fleet/outbox.h"

const char cmd_outbox_usage[] =
    "usage: stint outbox schema postgresql|mysql|sqlite\n"
    "       stint outbox pause|resume|forget [options]\n"
    "\n"
    "An application inserts tasks into the table stint_outbox in its own\n"
    "transactions, and its workers relay them after the commit.\n"
    "\n"
    "  schema DATABASE   Print the SQL that creates the table. For MariaDB,\n"
    "                    name mysql.\n"
    "  pause             Leave the rows in their table.\n"
    "  resume            Relay them again.\n"
    "  forget            Stop watching an outbox that the application has\n"
    "                    given up.\n"
    "  --group NAME      Only the outboxes of this group. Default: all.\n";

/* clang-format off */
static const struct {
    const char *database, *sql;
} tables[] = {
    /* begin generated: tables */
    {"postgresql",
     "create table stint_outbox (\n"
     "    id bigint generated always as identity primary key,\n"
     "    task text not null,\n"
     "    token text not null default gen_random_uuid(),\n"
     "    created_ms bigint not null\n"
     "        default (EXTRACT(epoch FROM clock_timestamp()) * 1000.0),\n"
     "    sent_ms bigint,\n"
     "    error text\n"
     ");\n"},
    {"mysql",
     "create table stint_outbox (\n"
     "    id bigint auto_increment primary key,\n"
     "    task longtext not null,\n"
     "    token varchar(64) not null default (uuid()),\n"
     "    created_ms bigint not null\n"
     "        default (timestampdiff(microsecond, '1970-01-01', utc_timestamp(3)) div 1000),\n"
     "    sent_ms bigint,\n"
     "    error text\n"
     ") engine = InnoDB character set utf8mb4;\n"},
    {"sqlite",
     "create table stint_outbox (\n"
     "    id integer primary key autoincrement,\n"
     "    task text not null,\n"
     "    token text not null default (lower(hex(randomblob(16)))),\n"
     "    created_ms integer not null\n"
     "        default (cast((julianday('now') - 2440587.5) * 86400000 as integer)),\n"
     "    sent_ms integer,\n"
     "    error text\n"
     ");\n"},
    /* end generated: tables */
};
/* clang-format on */

static int schema_print(const struct command *c, const struct words *words)
{
    bool is_schema = words->n == 2 && !strcmp(words->at[0], "schema");
    for (size_t i = 0; is_schema && i < sizeof tables / sizeof *tables; i++)
        if (!strcmp(words->at[1], tables[i].database)) {
            fputs(tables[i].sql, stdout);
            return EXIT_DONE;
        }
    return usage_fail(c,
                      "outbox needs pause, resume, forget, or the word schema "
                      "and then postgresql, mysql or sqlite");
}

static bool is_change(const struct words *words)
{
    return words->n == 1 &&
           (!strcmp(words->at[0], "pause") || !strcmp(words->at[0], "resume") ||
            !strcmp(words->at[0], "forget"));
}

static int relays_change(const struct common *common, const char *group)
{
    int status = EXIT_FAILED;
    struct stint_err err = {0};
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    const char *change = common->words.at[0];
    int rc = stint_private_change_outbox(s, group, change, &err);
    char action[sizeof "resume-outbox"];
    snprintf(action, sizeof action, "%s-outbox", change);
    if (!rc)
        record_change(s, (struct record){action, "groups", .name = group});
    stint_close(s);
    return rc ? error_print(&err) : EXIT_DONE;
}

int cmd_outbox_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL;
    const struct option_row rows[] = {{"group", OPTION_TEXT, &group}};
    int status = options_parse(c, rows, 1, &common, argc, argv);
    if (status < 0)
        status = is_change(&common.words) ? relays_change(&common, group)
                                          : schema_print(c, &common.words);
    words_free(&common.words);
    return status;
}
