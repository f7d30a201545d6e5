/* SPDX-License-Identifier: MIT */
#include "cli.h"

#include "archive_file.h"
#include "archive_locked.h"
#include "task/seal.h"

enum { KEY_CAP = STINT_NAME_LEN + 32 };

static const char *key_write(char key[static KEY_CAP],
                             const struct archive_reader *r)
{
    snprintf(key, KEY_CAP, "%s %d %d", r->group, r->part, r->of_rounds);
    return key;
}

void archive_locked_refresh(struct archive_locked *l, int64_t now_mono_ms)
{
    struct stat keys = {0};
    const char *path = keyring_path();
    if (path != NULL && stat(path, &keys) != 0)
        keys = (struct stat){0};
    if (l->heads != NULL && now_mono_ms - l->since_ms < ARCHIVE_HOUR_MS &&
        keys.st_ino == l->keys.st_ino && keys.st_size == l->keys.st_size &&
        keys.st_ctime == l->keys.st_ctime)
        return;
    json_decref(l->heads);
    *l = (struct archive_locked){json_new_object(), now_mono_ms, keys};
}

void archive_locked_skip(const struct archive_locked *l,
                         struct archive_reader *r)
{
    char key[KEY_CAP];
    const json_t *head = json_object_get(l->heads, key_write(key, r));
    const char *last = json_string_value(json_array_get(head, 0));
    snprintf(r->after, sizeof r->after, "%s", last != NULL ? last : "");
    r->n_skipped = json_integer_value(json_array_get(head, 1));
}

void archive_locked_add(struct archive_locked *l,
                        const struct archive_reader *r,
                        const struct archive_end *end)
{
    char key[KEY_CAP];
    const json_t *old = json_object_get(l->heads, key_write(key, r));
    json_t *head = json_new_array();
    json_add(head, json_of_text(end->name));
    json_add(head,
             json_of_number(json_integer_value(json_array_get(old, 1)) + 1));
    json_put(l->heads, key, head);
}

void archive_locked_forget(struct archive_locked *l,
                           const struct archive_reader *r)
{
    char key[KEY_CAP];
    json_object_del(l->heads, key_write(key, r));
}

void archive_locked_close(struct archive_locked *l)
{
    json_decref(l->heads);
    l->heads = NULL;
}
