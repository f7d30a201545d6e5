/* SPDX-License-Identifier: MIT */
/* `stint version`. Scripts take the last word of `stint --version` for the
 * version, so the option prints the commit only for a terminal or as JSON. */
#include "cli.h"

#include <string.h>
#include <unistd.h>

#include "version.h"

static bool asks_for_json(int argc, char **argv)
{
    for (int i = 1; i < argc; i++)
        if (!strcmp(argv[i], "--json"))
            return true;
    return false;
}

int version_run(int argc, char **argv)
{
    bool is_known = program_commit[0] != '\0';
    if (asks_for_json(argc, argv)) {
        printf("{\"version\":\"%s\",\"commit\":", stint_version());
        if (is_known)
            printf("\"%s\"}\n", program_commit);
        else
            puts("null}");
        return EXIT_DONE;
    }
    printf("stint %s\n", stint_version());
    if (!strcmp(argv[0], "version") || isatty(STDOUT_FILENO))
        printf("commit %s\n", is_known ? program_commit : "unknown");
    return EXIT_DONE;
}
