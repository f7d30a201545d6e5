/* SPDX-License-Identifier: MIT */
/* stint outbox schema: prints the SQL that creates the table of the outbox. The
 * packages for Python and Node.js relay that table. */
#include "cli.h"

#include <string.h>

const char cmd_outbox_usage[] =
    "usage: stint outbox schema postgresql|mysql|sqlite\n"
    "\n"
    "Print the SQL that creates the table stint_outbox. An application\n"
    "inserts tasks into that table in its own transactions, and its workers\n"
    "queue them after the commit. For MariaDB, name mysql.\n";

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
     "        default cast(extract(epoch from clock_timestamp()) * 1000 as bigint),\n"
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
    return usage_fail(c, "outbox needs the word schema, and then postgresql, "
                         "mysql or sqlite");
}

int cmd_outbox_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0)
        status = schema_print(c, &common.words);
    words_free(&common.words);
    return status;
}
