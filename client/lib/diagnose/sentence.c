/* SPDX-License-Identifier: MIT */
#include "sentence.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "look/first_cause.h"
#include "text/time_text.h"

enum { PLACEHOLDER_CAP = 64, PHRASE_CAP = STINT_NAME_LEN + 128 };

static const char *sentence_find(const char *name)
{
    for (const struct sentence *s = sentences; s->name != NULL; s++)
        if (strcmp(s->name, name) == 0)
            return s->text;
    return NULL;
}

const char *sentence_value(const struct sentence_value *values,
                           const char *name)
{
    for (; values->name != NULL; values++)
        if (strcmp(values->name, name) == 0)
            return values->text;
    return "";
}

static int bytes_append(char *text, size_t cap, const char *more, size_t n)
{
    size_t len = strlen(text);
    int fits = n < cap - len;
    if (!fits)
        n = cap - len - 1;
    while (!fits && n > 0 && ((unsigned char)more[n] & 0xc0) == 0x80)
        n--;
    memcpy(text + len, more, n);
    text[len + n] = '\0';
    return fits ? 0 : -1;
}

int sentence_append(char *text, size_t cap, const char *more)
{
    return bytes_append(text, cap, more, strlen(more));
}

/* Appends a number and the word for it. `words` is "task|tasks". */
static int count_append(char *text, size_t cap, const char *number,
                        const char *words)
{
    size_t singular = strcspn(words, "|");
    if (sentence_append(text, cap, number) || sentence_append(text, cap, " "))
        return -1;
    return strcmp(number, "1") == 0
               ? bytes_append(text, cap, words, singular)
               : sentence_append(text, cap, words + singular + 1);
}

static int value_append(char *text, size_t cap, const char *value,
                        const char *format)
{
    char time[TIME_TEXT_LEN];
    if (strchr(format, '|') != NULL)
        return count_append(text, cap, value, format);
    if (strcmp(format, "span") == 0)
        value = time_text_span(strtoll(value, NULL, 10), time);
    else if (strcmp(format, "time") == 0)
        value = time_text_write(strtoll(value, NULL, 10), time);
    else if (strcmp(format, "phrase") == 0 && sentence_find(value) != NULL)
        value = sentence_find(value);
    return sentence_append(text, cap, value);
}

/* The generator has checked that each { of `form` begins a placeholder. */
static int form_fill(char *text, size_t cap, const char *form,
                     const struct sentence_value *values)
{
    for (const char *open; (open = strchr(form, '{')) != NULL;) {
        char name[PLACEHOLDER_CAP];
        size_t len = strcspn(open + 1, "}");
        snprintf(name, sizeof(name), "%.*s", (int)len, open + 1);
        char *colon = strchr(name, ':');
        if (colon != NULL)
            *colon = '\0';
        if (bytes_append(text, cap, form, (size_t)(open - form)) ||
            value_append(text, cap, sentence_value(values, name),
                         colon != NULL ? colon + 1 : ""))
            return -1;
        form = open + len + 2;
    }
    return sentence_append(text, cap, form);
}

int sentence_write(char *text, size_t cap, const char *name,
                   const struct sentence_value *values)
{
    const struct sentence_value unknown[] = {{"name", name}, {NULL, NULL}};
    const char *form = sentence_find(name);
    if (form == NULL) {
        form = sentence_find("unknown_reason");
        values = unknown;
    }
    return form != NULL ? form_fill(text, cap, form, values) : -1;
}

int sentence_write_cause(char *text, size_t cap, const struct first_cause *c)
{
    char between[24], cause[PHRASE_CAP] = "";
    const struct sentence_value of_cause[] = {
        {"fn", c->function}, {"detail", c->detail}, {NULL, NULL}};
    sentence_write(cause, sizeof(cause), c->phrase, of_cause);
    snprintf(between, sizeof(between), "%d", c->depth - 2);
    const struct sentence_value values[] = {
        {"first", c->first},  {"parent", c->parent},   {"cause", cause},
        {"between", between}, {"awaited", c->awaited}, {NULL, NULL}};
    return sentence_write(text, cap,
                          *c->awaited != '\0' ? c->phrase
                          : c->depth == 1     ? "caused_by_parent"
                          : c->depth == 2     ? "caused_by_grandparent"
                                              : "caused_by_ancestor",
                          values);
}
