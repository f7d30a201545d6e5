/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* pipe2, memfd_create, environ */
#include "worker_application.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "output/log_print.h"
#include "text/log.h"

/* Starts the command with `out` as its stdout, and with `errors` as its stderr
 * unless that is -1. Returns 0, or a value of errno. */
static int command_start(const json_t *command, int out, int errors, pid_t *pid)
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
    if (rc == 0 && errors >= 0)
        rc = posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
    if (rc == 0)
        rc = posix_spawnp(pid, argv.at[0], &actions, NULL,
                          (char *const *)(uintptr_t)argv.at, environ);
    posix_spawn_file_actions_destroy(&actions);
    words_free(&argv);
    return rc;
}

/* Logs the end of the file as one record, and closes it. */
static void errors_log(int fd, int is_warning)
{
    char text[LOG_LONG_MAX + 1];
    int len = snprintf(text, sizeof(text), "%s", is_warning ? "warning: " : "");
    off_t room = LOG_LONG_MAX - len, size = lseek(fd, 0, SEEK_END);
    ssize_t n =
        pread(fd, text + len, (size_t)room, size > room ? size - room : 0);
    close(fd);
    if (n <= 0)
        return;
    text[len + n] = '\0';
    log_message(text);
}

json_t *application_ask(json_t *command)
{
    int fds[2];
    pid_t pid = 0;
    json_t *answer = NULL;
    int errors =
        log_takes_messages() ? memfd_create("errors", MFD_CLOEXEC) : -1;
    int rc = pipe2(fds, O_CLOEXEC) < 0 ? errno : 0;
    if (rc == 0) {
        rc = command_start(command, fds[1], errors, &pid);
        close(fds[1]);
        if (rc == 0)
            answer = json_loadfd(fds[0], JSON_DISABLE_EOF_CHECK, NULL);
        close(fds[0]);
    }
    if (rc == 0)
        waitpid(pid, NULL, 0);
    else
        message("cannot start Python: %s", strerror(rc));
    if (errors >= 0)
        errors_log(errors, answer != NULL);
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
