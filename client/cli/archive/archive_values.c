/* SPDX-License-Identifier: MIT */
/* The name of a file follows from its task, end and step. So the files that a
 * killed archiver has left get their line from the next one. */
#include "archive_values.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "archive_file.h"
#include "err.h"
#include "text/json_text.h"
#include "text/sha1.h"

enum { NAME_CAP = 64 };

static void name_make(char name[static NAME_CAP],
                      const struct archive_values *v, const char *place)
{
    char text[STINT_NAME_LEN + STINT_ID_LEN + STINT_STEP_NAME_LEN + 32];
    char digest[41];
    snprintf(text, sizeof text, "%s %s %" PRId64 " %s", v->reader->group,
             v->end->name, v->end->ms, place);
    sha1_hex(text, strlen(text), digest);
    snprintf(name, NAME_CAP, "value-%s.json.zst", digest);
}

/* Takes the JSON of a value, and returns it as --hide would leave it in the line.
 * The caller frees it. A value that cannot be parsed is hidden whole. */
static char *value_hide(const struct hide *hide, const json_t *line, char *text)
{
    json_t *task = json_new_object();
    json_t *value =
        json_read(text, strlen(text), JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    free(text);
    /* The rules for a result depend on the vars of its task. */
    json_put(task, "args", json_new_array());
    json_put(task, "status", json_of_text(""));
    json_object_set_new(task, "vars",
                        json_deep_copy(json_object_get(line, "vars")));
    json_put(task, "result", value != NULL ? value : json_of_text(JSON_HIDDEN));
    hide_json(hide, task, NULL, NULL);
    text = json_write(json_object_get(task, "result"),
                      JSON_COMPACT | JSON_ENCODE_ANY);
    check(text != NULL);
    json_decref(task);
    return text;
}

/* `holder` is the line itself, or one of its steps. */
static int value_write(struct archive_values *v, const json_t *line,
                       json_t *holder, struct stint_err *err)
{
    char name[NAME_CAP];
    struct stint_err why = {0};
    const char *place =
        holder == line ? ""
                       : json_string_value(json_object_get(holder, "name"));
    char *text =
        stint_private_archive_value(v->s, v->reader, v->end, place, &why);
    if (why.code == STINT_NOT_FOUND) {
        json_put(holder, "omitted", json_of_text("Redis has lost the value"));
        return 0;
    }
    if (text == NULL)
        return err_set(err, why.code, "%s", why.text);
    if (hide_touches_results(v->hide))
        text = value_hide(v->hide, line, text);
    name_make(name, v, place);
    if (archive_value_store(v->folder, v->end->ms, name, text))
        v->disk_error = errno;
    else
        json_put(holder, "result_file", json_of_text(name));
    free(text);
    return v->disk_error != 0 ? -1 : 0;
}

/* Returns the line for 0, then its steps, and then NULL. */
static json_t *holder_at(json_t *line, size_t i)
{
    return i == 0 ? line
                  : json_array_get(json_object_get(line, "steps"), i - 1);
}

static void files_delete(const struct archive_values *v, json_t *line)
{
    for (size_t i = 0; holder_at(line, i) != NULL; i++) {
        const json_t *name = json_object_get(holder_at(line, i), "result_file");
        if (name != NULL)
            archive_value_delete(v->folder, v->end->ms,
                                 json_string_value(name));
    }
}

int archive_values_write(struct archive_values *v, json_t *line,
                         struct stint_err *err)
{
    bool has_read = false;
    int rc = 0;
    for (size_t i = 0; rc == 0 && holder_at(line, i) != NULL; i++) {
        json_t *holder = holder_at(line, i);
        if (json_object_get(holder, "result_bytes") == NULL)
            continue;
        if (hide_names(v->hide, "result")) {
            json_put(holder, "result", json_of_text(JSON_HIDDEN));
        } else if (v->folder == NULL) {
            json_put(holder, "omitted",
                     json_of_text("a large value needs --large-values"));
        } else {
            has_read = true;
            rc = value_write(v, line, holder, err);
        }
    }
    if (rc == 0)
        rc = has_read
                 ? stint_private_archive_is_at_end(v->s, v->reader, v->end, err)
                 : 1;
    if (rc != 1)
        files_delete(v, line);
    return rc;
}
