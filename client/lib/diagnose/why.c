/* SPDX-License-Identifier: MIT */
/* stint_why. The script why writes the sentences. This file adds the errors,
 * which may be encrypted, and fits the text into struct stint_why. */
#include "why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "look/inquiry.h"
#include "look/status.h"
#include "names/task_name.h"
#include "task/seal.h"

enum {
    REASON_CAP = sizeof(((struct stint_why *)0)->reason),
    OUTCOME_BYTES_MIN = 60
};

/* Appends as many whole characters as fit. Returns -1 if these are not all. */
static int text_append(char *text, size_t cap, const char *more)
{
    size_t len = strlen(text), n = strlen(more);
    int fits = n < cap - len;
    if (!fits)
        n = cap - len - 1;
    while (!fits && n > 0 && ((unsigned char)more[n] & 0xc0) == 0x80)
        n--;
    memcpy(text + len, more, n);
    text[len + n] = '\0';
    return fits ? 0 : -1;
}

/* Copies the beginning of the error in a piece's JSON. It is empty if there is
 * none that can be read. `hidden` replaces it, unless that is NULL. Returns -1
 * without memory. */
static int error_read(const struct redisReply *piece, const char *hidden,
                      char error[static REASON_CAP])
{
    char locked[KEYRING_WHY];
    size_t len;
    const char *json = reply_str(piece, 2, &len);
    errno = 0;
    json_t *o = len > 0 ? json_loadb(json, len, JSON_ALLOW_NUL, NULL) : NULL;
    int rc = (o == NULL || seal_open(NULL, "", o, locked)) && errno == ENOMEM;
    const char *found = json_string_value(json_object_get(o, "error"));
    *error = '\0';
    text_append(error, REASON_CAP,
                found == NULL ? ""
                : hidden      ? hidden
                              : found);
    json_decref(o);
    return -rc;
}

/* The status has the whole error, so it gives way to the advice behind it.
 * Returns 0 if it is short already. */
static int error_shorten(char error[static REASON_CAP])
{
    size_t len = strlen(error);
    char shorter[REASON_CAP] = "";
    if (len < OUTCOME_BYTES_MIN)
        return 0;
    text_append(shorter, len - sizeof("…"), error);
    text_append(shorter, REASON_CAP, "…");
    memcpy(error, shorter, REASON_CAP);
    return 1;
}

static int piece_has_json(const struct redisReply *piece)
{
    size_t len;
    return *reply_str(piece, 2, &len) != '\0';
}

static int piece_is_needed(const struct redisReply *piece)
{
    size_t len;
    return strcmp(reply_str(piece, 1, &len), "MUST") == 0;
}

/* Appends the sentence of a piece. Returns -1 if it is cut. */
static int piece_append(char text[static REASON_CAP],
                        const struct redisReply *piece, const char *error)
{
    size_t len, n = strlen(error);
    int has_stop = n > 0 && (strchr(".!?\n", error[n - 1]) != NULL ||
                             (n > 3 && strcmp(error + n - 3, "…") == 0));
    const char *const all[] = {*text != '\0' ? " " : "",
                               reply_str(piece, 0, &len), n > 0 ? ": " : "",
                               error, has_stop ? "" : "."};
    for (size_t i = 0; i < (piece_has_json(piece) ? 5u : 2u); i++)
        if (text_append(text, REASON_CAP, all[i]))
            return -1;
    return 0;
}

/* Appends a piece that is not needed, if it has news and the text has room. */
static int spare_append(char text[static REASON_CAP],
                        const struct redisReply *piece, const char *said,
                        const char *hidden)
{
    char error[REASON_CAP];
    size_t len = strlen(text);
    if (error_read(piece, hidden, error))
        return -1;
    int is_due = !piece_has_json(piece) || strstr(said, error) == NULL;
    while (is_due && piece_append(text, piece, error)) {
        text[len] = '\0';
        is_due = error_shorten(error);
    }
    return 0;
}

/* Joins the pieces (see why.lua). Returns -1 without memory. */
static int pieces_join(const struct redisReply *pieces, const char *hidden,
                       struct stint_why *why)
{
    /* With another status, the needed piece has a reason of Stint's own. */
    int has_failed = strcmp(why->status, "FAILED") == 0 ||
                     strcmp(why->status, "TIMEOUT") == 0;
    char *text = why->reason;
    char said[REASON_CAP] = "", shown[REASON_CAP];
    for (size_t i = 0; i < reply_n(pieces); i++) {
        const struct redisReply *piece = reply_at(pieces, i);
        if (piece_is_needed(piece) && piece_has_json(piece) &&
            error_read(piece, has_failed ? hidden : NULL, said))
            return -1;
    }
    memcpy(shown, said, REASON_CAP);
    int is_cut;
    do {
        *text = '\0';
        is_cut = 0;
        for (size_t i = 0; i < reply_n(pieces) && !is_cut; i++) {
            const struct redisReply *piece = reply_at(pieces, i);
            if (piece_is_needed(piece))
                is_cut = piece_append(text, piece, shown);
            else if (spare_append(text, piece, said, hidden))
                return -1;
        }
    } while (is_cut && error_shorten(shown));
    return 0;
}

static int why_look(stint *s, const char *group, const char *id,
                    const char *hidden, struct stint_why *why,
                    struct stint_err *err)
{
    struct stint_err failed = {0};
    group_name part;
    size_t len;
    *why = (struct stint_why){.ahead = -1, .about_s = -1};
    if (status_locate(s, group, id, part, err))
        return -1;
    struct redisReply *r = inquiry_text(s, part, id, &failed);
    if (r == NULL && failed.code == STINT_NOT_FOUND)
        return err_set(err, failed.code, "there is no task %.128s", id);
    if (r == NULL)
        return err_set(err, failed.code, "%s", failed.text);
    snprintf(why->status, sizeof(why->status), "%s", reply_str(r, 2, &len));
    if (*reply_str(r, 3, &len) != '\0')
        why->ahead = reply_i64(r, 3);
    if (reply_i64(r, 4) > 0)
        why->about_s = (double)why->ahead * 60 / (double)reply_i64(r, 4);
    int rc = pieces_join(reply_at(r, 5), hidden, why);
    client_reply_free(r);
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

int stint_private_why(stint *s, const char *group, const char *id,
                      const char *hidden, struct stint_why *why,
                      struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL || why == NULL)
        return err_null(err, "s, id, why");
    group_name named;
    task_ref_split(&group, &id, named);
    int rc = why_look(s, group, id, hidden, why, err);
    if (rc && parts_look_again(s, group, err))
        rc = why_look(s, group, id, hidden, why, err);
    return rc;
}

int stint_why(stint *s, const char *group, const char *id,
              struct stint_why *why, struct stint_err *err)
{
    return stint_private_why(s, group, id, NULL, why, err);
}
