/* SPDX-License-Identifier: MIT */
#include "crontab.h"

#include <string.h>

#define BLANKS " \t"

static void text_add(char *to, const char *from, size_t len)
{
    to += strlen(to);
    memcpy(to, from, len);
    to[len] = '\0';
}

/* Adds the word at `at` to `to`, and returns the beginning of the next word. */
static const char *word_add(char *to, const char *at)
{
    size_t len = strcspn(at, BLANKS);
    text_add(to, at, len);
    return at + len + strspn(at + len, BLANKS);
}

/* NAME = value. Quotes keep the blanks of a value, and nothing is expanded. */
static bool variable_read(struct crontab_line *l, const char *at)
{
    size_t n = strcspn(at, "=" BLANKS);
    const char *value = at + n + strspn(at + n, BLANKS);
    if (n == 0 || *value != '=')
        return false;
    value += 1 + strspn(value + 1, BLANKS);
    size_t len = strlen(value);
    bool is_quoted =
        len >= 2 && strchr("\"'", *value) && value[len - 1] == *value;
    l->kind = CRONTAB_VARIABLE;
    text_add(l->name, at, n);
    text_add(l->text, value + is_quoted, is_quoted ? len - 2 : len);
    return true;
}

/* The first % ends the command, and each further one is a line feed. \% is a
 * percent sign. The input ends with a line feed. */
static void command_read(struct crontab_line *l, const char *at)
{
    char *to = l->text;
    bool in_input = false;
    for (; *at; at++) {
        if (*at == '\\' && at[1]) {
            if (*++at != '%')
                *to++ = '\\';
            *to++ = *at;
        } else if (*at == '%' && !in_input) {
            *to = '\0';
            to = l->input;
            in_input = true;
        } else {
            *to++ = (char)(*at == '%' ? '\n' : *at);
        }
    }
    if (in_input && to > l->input && to[-1] != '\n')
        *to++ = '\n';
    *to = '\0';
}

/* Skips -n, -q and -s, with which cronie and the BSDs are asked to send no mail
 * after a success, to log nothing, and to let no runs overlap. */
static const char *flags_skip(const char *at)
{
    for (size_t n; *at == '-' && (n = strspn(at + 1, "nqs")) > 0 &&
                   strspn(at + 1 + n, BLANKS) > 0;)
        at += 1 + n + strspn(at + 1 + n, BLANKS);
    return at;
}

void crontab_line_read(struct crontab_line *l, const char *text, bool has_user)
{
    const char *at = text + strspn(text, BLANKS);
    l->name[0] = l->text[0] = l->when[0] = l->user[0] = l->input[0] = '\0';
    if (*at == '#') {
        l->kind = CRONTAB_COMMENT;
        return;
    }
    if (variable_read(l, at))
        return;
    at += *at == '-'; /* asks cronie not to log the job */
    for (int i = 0, n = *at == '@' ? 1 : 5; i < n && *at; i++) {
        text_add(l->when, " ", i > 0);
        at = word_add(l->when, at);
    }
    if (has_user)
        at = word_add(l->user, at);
    command_read(l, flags_skip(at));
    l->kind = l->text[0] ? CRONTAB_JOB : CRONTAB_WRONG;
}
