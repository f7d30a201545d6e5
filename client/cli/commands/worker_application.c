/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* pipe2, environ */
#include "worker_application.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* Starts the command with `out` as its stdout. Returns 0, or a value of errno. */
static int command_start(const json_t *command, int out, pid_t *pid)
{
    struct words argv = {0};
    posix_spawn_file_actions_t actions;
    int rc = command == NULL ? EILSEQ : posix_spawn_file_actions_init(&actions);
    if (rc != 0)
        return rc;
    for (size_t i = 0; i < json_array_size(command); i++)
        words_add(&argv, json_string_value(json_array_get(command, i)));
    words_add(&argv, NULL);
    rc = posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
    if (rc == 0)
        rc = posix_spawnp(pid, argv.at[0], &actions, NULL,
                          (char *const *)(uintptr_t)argv.at, environ);
    posix_spawn_file_actions_destroy(&actions);
    words_free(&argv);
    return rc;
}

json_t *application_ask(json_t *command)
{
    int fds[2];
    pid_t pid = 0;
    json_t *answer = NULL;
    int rc = pipe2(fds, O_CLOEXEC) < 0 ? errno : 0;
    if (rc == 0) {
        rc = command_start(command, fds[1], &pid);
        close(fds[1]);
        if (rc == 0)
            answer = json_loadfd(fds[0], JSON_DISABLE_EOF_CHECK, NULL);
        close(fds[0]);
    }
    if (rc == 0)
        waitpid(pid, NULL, 0);
    else
        fprintf(stderr, "stint: cannot start Python: %s\n", strerror(rc));
    json_decref(command);
    return answer;
}

void application_apply(const json_t *answer, struct stint_worker_options *o,
                       struct words *groups)
{
    const json_t *names = json_object_get(answer, "groups");
    if (o->url == NULL)
        o->url = json_string_value(json_object_get(answer, "url"));
    if (json_array_size(names) == 0)
        return;
    for (size_t i = 0; i < json_array_size(names); i++)
        words_add(groups, json_string_value(json_array_get(names, i)));
    words_add(groups, NULL);
    o->groups = groups->at;
}
