/* SPDX-License-Identifier: MIT */
#include "shell.h"

#include <stddef.h>
#include <string.h>

static int is_one_of(const char *path, const char *const *names)
{
    const char *slash = strrchr(path, '/');

    for (; *names; names++)
        if (strcmp(slash ? slash + 1 : path, *names) == 0)
            return 1;
    return 0;
}

static int is_short_option(const char *word)
{
    return (word[0] == '-' || word[0] == '+') && word[1] != '-';
}

static int announces_script(const char *word)
{
    return is_short_option(word) ? strchr(word, 'c') != NULL
                                 : strcmp(word, "--command") == 0;
}

static int takes_value(const char *word)
{
    return is_short_option(word) ? strpbrk(word, "oO") != NULL
                                 : strcmp(word, "--rcfile") == 0 ||
                                       strcmp(word, "--init-file") == 0;
}

/* With -c among a shell's options, the script is the first word after them. */
static const char *script_of_shell(char *const *at)
{
    int has_script = 0;

    for (; *at && (**at == '-' || **at == '+'); at++) {
        has_script |= announces_script(*at);
        at += takes_value(*at) && at[1];
    }
    return has_script ? *at : NULL;
}

static const char *script_of_wrapper(char *const *at)
{
    for (; *at; at++)
        if (strcmp(*at, "-c") == 0 || strcmp(*at, "-lc") == 0 ||
            strcmp(*at, "--command") == 0)
            return at[1];
    return NULL;
}

const char *shell_script(char *const *argv)
{
    static const char *const shells[] = {"sh",   "ash",  "bash", "csh",
                                         "dash", "fish", "ksh",  "mksh",
                                         "tcsh", "zsh",  NULL};
    static const char *const users[] = {"su", "runuser", NULL};
    static const char *const locks[] = {"flock", NULL};
    char *const *at = argv + 1;

    if (is_one_of(*argv, shells))
        return script_of_shell(at);
    if (is_one_of(*argv, users))
        return script_of_wrapper(at);
    if (!is_one_of(*argv, locks))
        return NULL;
    while (*at && **at == '-')
        at += at[1] && (!strcmp(*at, "-w") || !strcmp(*at, "-E")) ? 2 : 1;
    return *at && at[1] && at[1][0] == '-' ? script_of_wrapper(at + 1) : NULL;
}
