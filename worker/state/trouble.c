/* SPDX-License-Identifier: MIT */
#include "trouble.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "text/utf8.h"
#include "worker.h"

static struct trouble *trouble_find(struct troubles *all, const char *key)
{
    for (int i = 0; i < all->n; i++)
        if (strncmp(all->at[i].key, key, TROUBLE_KEY_CAP - 1) == 0)
            return &all->at[i];
    return NULL;
}

/* The record is JSON, so the text must be UTF-8, also where it was cut. */
static void text_mend(char *text)
{
    text[strlen(text) - utf8_open(text, strlen(text))] = '\0';
    while (*text != '\0') {
        size_t n = utf8_len(text);
        if (n == 0)
            *text = '?';
        text += n > 0 ? n : 1;
    }
}

static void troubles_publish(struct worker *w)
{
    w->fleet.due_mono_ms = 0;
    worker_wake(w);
}

void trouble_set(struct worker *w, const char *key, const char *fmt, ...)
{
    struct troubles *all = &w->troubles;
    struct trouble fresh, *t = trouble_find(all, key);
    va_list ap;
    snprintf(fresh.key, sizeof(fresh.key), "%s", key);
    va_start(ap, fmt);
    vsnprintf(fresh.text, sizeof(fresh.text), fmt, ap);
    va_end(ap);
    text_mend(fresh.text);
    if (t != NULL && strcmp(t->text, fresh.text) == 0)
        return;
    log_warn(w->log, log_event("trouble"), log_text("of", key),
             log_text("text", fresh.text));
    if (t == NULL && all->n == TROUBLES_MAX)
        return;
    *(t != NULL ? t : &all->at[all->n++]) = fresh;
    troubles_publish(w);
}

void trouble_set_load_error(struct worker *w, const char *text)
{
    snprintf(w->record.load_error, sizeof(w->record.load_error), "%s", text);
    text_mend(w->record.load_error);
}

void trouble_note_desertion(struct worker *w)
{
    char text[sizeof(w->record.load_error)] = "";
    int left = w->held.in[HELD_RUNNING].n;
    size_t len = 0;
    for (const struct held *h = w->held.in[HELD_RUNNING].first; h != NULL;
         h = h->next, left--) {
        size_t room = sizeof(text) - sizeof(", and 1000000 more") - len;
        int n = snprintf(text + len, room, "%s%s (%s)", len > 0 ? ", " : "",
                         h->run.function, h->run.id);
        if (n < 0 || (size_t)n >= room) {
            if (len > 0)
                snprintf(text + len, sizeof(text) - len, ", and %d more", left);
            break;
        }
        len += (size_t)n;
    }
    if (*text != '\0')
        trouble_set_load_error(w, text);
}

void trouble_clear(struct worker *w, const char *key)
{
    struct troubles *all = &w->troubles;
    struct trouble *t = trouble_find(all, key);
    if (t == NULL)
        return;
    log_info(w->log, log_event("trouble"), log_text("of", key),
             log_text("text", "it is over"));
    all->n--;
    memmove(t, t + 1, (size_t)(&all->at[all->n] - t) * sizeof(*t));
    troubles_publish(w);
}
