/* SPDX-License-Identifier: MIT */
/* Each job becomes a function of its own, whose command stands in the worker's
 * configuration. So the right to queue tasks is no right to run any command.
 * The command is passed in a variable, because the worker would take some of its
 * braces for placeholders. */
#include "crontab_import.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "cli.h"
#include "text/sha1.h"
#include "time/cron.h"

/* cron sets no timeout. This is 3,650 days. */
enum { NO_TIMEOUT_S = 315360000 };

static_assert(STINT_SYNC_MAX <= FUNCTIONS_MAX, "each job is a function");

enum { SLUG_BYTES = 48, DIGEST_BYTES = 8, ID_BYTES = 80 };
enum { VARIABLES_MAX = 256, NOTES_MAX = 1000 };

#define USUAL_PATH "/usr/bin:/bin"

/* As cron does, these start in the home directory, and pass no task on stdin. */
#define START      "cd 2>/dev/null; "
#define COMMAND    "\"$SHELL\" -c \"$CRON_COMMAND\" 3>&-"
#define NO_INPUT   START "exec " COMMAND " </dev/null"
#define WITH_INPUT START "printf %s \"$CRON_INPUT\" | " COMMAND

void crontab_import_open(struct crontab_import *c)
{
    c->schedules = json_new_array();
    c->tasks = json_new_object();
    c->notes = json_new_array();
    c->variables = json_pack("{ssss}", "SHELL", "/bin/sh", "PATH", USUAL_PATH);
}

void crontab_import_close(struct crontab_import *c)
{
    json_decref(c->schedules);
    json_decref(c->tasks);
    json_decref(c->notes);
    json_decref(c->variables);
}

static void note_add(struct crontab_import *c, const char *lead,
                     const char *text)
{
    char whole[400];
    if (json_array_size(c->notes) == NOTES_MAX)
        return;
    json_t *note = json_new_object();
    snprintf(whole, sizeof whole, "%s: %s", lead, text);
    json_put(note, "line", json_of_number((int64_t)c->number));
    json_put(note, "text", json_of_text(whole));
    json_add(c->notes, note);
}

static void line_refuse(struct crontab_import *c, const char *why)
{
    note_add(c, "left out", why);
    c->n_wrong++;
}

/* ---- Variables ---------------------------------------------------------- */

static void variable_take(struct crontab_import *c)
{
    static const struct {
        const char *name, *text;
    } advice[] = {
        {"MAILTO",
         "MAILTO is not carried over, because Stint sends no mail. It "
         "keeps the output of each run. To hear of failures, add a "
         "webhook with the alert schedule_failing"},
        {"RANDOM_DELAY", "RANDOM_DELAY is not carried over: give the jobs "
                         "different minutes, or a limit"},
        {"CRON_TZ", "CRON_TZ moves the times of the jobs below it. The cron of "
                    "Debian, Ubuntu and BusyBox ignores it: if the jobs ran "
                    "there, delete this line to keep their times"},
        {"TZ", "TZ is passed to the commands, but does not move their times: "
               "use CRON_TZ or --timezone for that"},
    };
    const struct crontab_line *l = &c->line;
    c->is_path_known |= !strcmp(l->name, "PATH");
    for (size_t i = 0; i < sizeof advice / sizeof *advice; i++)
        if (l->text[0] && !strcmp(l->name, advice[i].name))
            note_add(c, "warning", advice[i].text);
    if (!json_object_get(c->variables, l->name) &&
        json_object_size(c->variables) == VARIABLES_MAX)
        line_refuse(c, "the crontab has too many variables");
    else
        json_put(c->variables, l->name, json_string(l->text));
}

/* ---- Jobs --------------------------------------------------------------- */

/* Writes the first words of a text in lower case, with dashes between them. */
static void slug_write(char slug[static SLUG_BYTES + 1], const char *at,
                       size_t n)
{
    size_t len = 0;
    for (; n > 0 && len < SLUG_BYTES; at++, n--) {
        unsigned char letter = (unsigned char)*at;
        if (letter < 128 && isalnum(letter))
            slug[len++] = (char)tolower(letter);
        else if (len > 0 && slug[len - 1] != '-')
            slug[len++] = '-';
    }
    if (len == SLUG_BYTES) /* drops the word that was cut */
        while (len > SLUG_BYTES / 2 && slug[len - 1] != '-')
            len--;
    len -= len > 0 && slug[len - 1] == '-';
    slug[len] = '\0';
}

/* Returns the length of a word of the shell, or 0 if only a shell can tell it. */
static size_t word_len(const char *word)
{
    const char *at = word;
    char quote = 0;
    for (; *at && (quote || !strchr(" \t;&|<>", *at)); at++) {
        if (quote != '\'' && strchr("`({\\", *at))
            return 0;
        if (*at == quote)
            quote = 0;
        else if (!quote && (*at == '"' || *at == '\''))
            quote = *at;
    }
    return (size_t)(at - word);
}

/* Writes the name of the command's program, or "" if that is in doubt. Arguments
 * and the variables before the program may be passwords. */
static void program_write(char slug[static SLUG_BYTES + 1], const char *at)
{
    size_t len = word_len(at);
    while (memchr(at, '=', len)) {
        at += len + strspn(at + len, " \t");
        len = word_len(at);
    }
    size_t name = len;
    while (name > 0 && at[name - 1] != '/')
        name--;
    slug_write(slug, at + name, len - name);
}

/* The id depends neither on the line's number nor on its times, so that a second
 * import of an edited crontab keeps the history of its schedules. Returns false
 * if the name was taken, so that the id has got a number. */
static bool id_write(const struct crontab_import *c, char id[static ID_BYTES])
{
    const struct crontab_line *l = &c->line;
    char slug[SLUG_BYTES + 1], stem[SLUG_BYTES + DIGEST_BYTES + 2];
    char job[sizeof l->user + sizeof l->text + sizeof l->input], digest[41];
    snprintf(job, sizeof job, "%s\n%s\n%s", l->user, l->text, l->input);
    sha1_hex(job, strlen(job), digest);
    program_write(slug, l->text);
    snprintf(stem, sizeof stem, "%s-%.*s", slug[0] ? slug : "job", DIGEST_BYTES,
             digest);
    snprintf(id, ID_BYTES, "%s", stem);
    for (int n = 2; json_object_get(c->tasks, id); n++)
        snprintf(id, ID_BYTES, "%s-%d", stem, n);
    return !strcmp(id, stem);
}

static json_t *function_make(const struct crontab_import *c)
{
    const struct crontab_line *l = &c->line;
    json_t *set = json_copy(c->variables);
    json_put(set, "CRON_COMMAND", json_string(l->text));
    if (l->input[0])
        json_put(set, "CRON_INPUT", json_string(l->input));
    json_t *entry =
        json_pack("{s[sss]sos[ssss]sb}", "exec", "/bin/sh", "-c",
                  l->input[0] ? WITH_INPUT : NO_INPUT, "setenv", set, "env",
                  "HOME", "LOGNAME", "USER", "LANG", "no_new_privs", 0);
    if (l->user[0])
        json_put(entry, "user", json_string(l->user));
    else /* The worker refuses this together with "user". */
        json_put(entry, "keep_background", json_true());
    return entry;
}

static void job_add(struct crontab_import *c, const char *zone)
{
    char id[ID_BYTES];
    if (!id_write(c, id))
        note_add(c, id,
                 "warning: an earlier job has the same command, so their ids "
                 "depend on their order, and removing one gives its id to "
                 "the next; end each command with a # comment of its own");
    if (!c->is_path_known)
        note_add(c, "warning",
                 "the jobs get PATH=" USUAL_PATH ", although some crons also "
                 "search /usr/local/bin and /usr/sbin; set PATH in the crontab "
                 "to choose");
    c->is_path_known = true;
    /* Cron never repeats a run. */
    json_t *schedule =
        json_pack("{sssssssssssIsi}", "id", id, "function", id, "cronline",
                  c->line.when, "timezone", zone, "group_name", c->group,
                  "timeout", (json_int_t)NO_TIMEOUT_S, "max_crashes", 1);
    json_add(c->schedules, schedule);
    json_put(c->tasks, id, function_make(c));
}

/* Cron also reads the full names of months and days. */
static void names_shorten(char *when)
{
    static const char names[] =
        " january february march april june july august september october "
        "november december sunday monday tuesday wednesday thursday friday "
        "saturday ";
    for (char *at = when; *at && *when != '@';) {
        char word[16] = " ";
        size_t len = 0;
        for (; isalpha((unsigned char)at[len]); len++)
            if (len + 3 < sizeof word)
                word[len + 1] = (char)tolower((unsigned char)at[len]);
        word[strlen(word)] = ' ';
        if (len > 3 && strstr(names, word)) {
            memmove(at + 3, at + len, strlen(at + len) + 1);
            len = 3;
        }
        at += len ? len : 1;
    }
}

/* Shortens steps that are longer than their field. With such a step, cron uses
 * only the first value. The longest step that a cronline allows has the same
 * effect. Returns true if it has changed a step. */
static bool steps_shorten(char *when)
{
    static const char *const longest[] = {"60", "24", "31", "12", "7"};
    bool has_changed = false;
    size_t field = 0;
    for (char *at = when; *at && field < 5; at++) {
        field += *at == ' ';
        size_t digits = *at == '/' ? strspn(at + 1, "0123456789") : 0;
        if (!digits ||
            strtol(at + 1, NULL, 10) <= strtol(longest[field], NULL, 10))
            continue;
        size_t len = strlen(longest[field]);
        memmove(at + 1 + len, at + 1 + digits, strlen(at + 1 + digits) + 1);
        memcpy(at + 1, longest[field], len);
        has_changed = true;
    }
    return has_changed;
}

/* Returns true if the line seems to have a sixth field of time. No user and no
 * command is called * or ?. */
static bool has_sixth_field(const struct crontab_line *l)
{
    const char *word = l->user[0] ? l->user : l->text;
    return (*word == '*' || *word == '?') && strchr(" \t", word[1]);
}

static void job_take(struct crontab_import *c)
{
    const struct crontab_line *l = &c->line;
    const char *name =
        json_string_value(json_object_get(c->variables, "CRON_TZ"));
    struct stint_err err = {0};
    struct cron cron;
    struct zone *zone = NULL;
    if (!name || !*name)
        name = c->zone;
    names_shorten(c->line.when);
    bool had_long_step = steps_shorten(c->line.when);
    if (!strcmp(l->when, "@reboot"))
        line_refuse(c, "Stint has no @reboot: use a systemd unit, or let the "
                       "host run stint queue-task when it starts");
    else if (l->user[0] && l->text[strlen(l->text) - 1] == '&')
        line_refuse(c, "Stint would end what a job with a user leaves in the "
                       "background: remove the &");
    else if (has_sixth_field(l))
        line_refuse(c, "the job has six fields, and none is for seconds: for "
                       "every 10 seconds, declare a task with --period 10 "
                       "--repeats 0");
    else if (cron_parse(&cron, l->when, &err) ||
             !(zone = zone_open(name, &err)))
        line_refuse(c, err.text);
    else if (json_object_size(c->tasks) == STINT_SYNC_MAX)
        line_refuse(c, "an owner can have no more schedules: split the "
                       "crontab");
    else
        job_add(c, name);
    if (zone && had_long_step)
        note_add(c, "warning",
                 "as in cron, a step that is longer than its field matches "
                 "only the first value, so */90 means every hour; for 90 "
                 "minutes, replace the cronline by \"period\": 5400");
    if (zone && l->input[0])
        note_add(c, "warning",
                 "as in cron, the text after % is the command's input; write "
                 "\\% for a percent sign");
    zone_close(zone);
}

/* ---- Lines -------------------------------------------------------------- */

void crontab_import_line(struct crontab_import *c, const char *text,
                         size_t number)
{
    c->number = number;
    crontab_line_read(&c->line, text, c->has_user);
    if (c->line.kind == CRONTAB_COMMENT)
        return; /* It may be an old command, with a password. */
    json_t *is_utf8 = json_string(text);
    if (!is_utf8) {
        line_refuse(c, "the line is not UTF-8");
    } else if (c->line.kind == CRONTAB_VARIABLE) {
        variable_take(c);
    } else if (c->line.kind == CRONTAB_JOB) {
        job_take(c);
    } else {
        line_refuse(c, c->has_user
                           ? "a job needs five fields, a user and a command"
                           : "a job needs five fields and a command");
    }
    json_decref(is_utf8);
}
