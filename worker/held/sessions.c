/* SPDX-License-Identifier: MIT */
/* Keeps what a completed run has stored in its sessions. The values travel with
 * its report, so Redis has either both or neither. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "task/seal.h"
#include "text/json_text.h"

#define DELETED_LINE                                                           \
    "stint: a session of this task was deleted while it ran, so that value "   \
    "was not stored\n"

struct held_stores {
    struct buf text; /* the stores, and behind them perhaps the payload */
    size_t len;      /* of the stores */
    bool is_told;    /* The payload has DELETED_LINE. */
};

void held_forget_stores(struct held *h)
{
    if (h->stores != nullptr)
        buf_close(&h->stores->text);
    free(h->stores);
    h->stores = nullptr;
}

static void store_add(const struct worker *w, struct held *h, const char *name,
                      const char *value)
{
    struct buf plain, *to = &h->stores->text;
    char *text = nullptr;
    if (strcmp(value, "null") != 0) {
        buf_init(&plain, FRAME_BYTES_MAX);
        check(buf_printf(&plain, "{\"result\":%s}", value) == 0);
        text = held_seal(w, h, buf_take(&plain));
    }
    check(buf_printf(to, "%s %zu:%s", name, text ? strlen(text) : 0,
                     text ? text : "") == 0);
    free(text);
}

void held_set_stores(const struct worker *w, struct held *h,
                     const struct run_result *r)
{
    const char *name;
    json_t *value;
    held_forget_stores(h);
    if (r->stores == nullptr || r->outcome != RUN_COMPLETED)
        return;
    check((h->stores = calloc(1, sizeof(*h->stores))) != nullptr);
    buf_init(&h->stores->text, SIZE_MAX / 2);
    json_object_foreach (r->stores, name, value)
        store_add(w, h, name, json_string_value(value));
    check(buf_add_str(&h->stores->text, ";") == 0);
    h->stores->len = h->stores->text.len;
}

const char *held_stores_word(const struct held *h)
{
    return h->stores == nullptr ? "" : h->stores->is_told ? " +told" : " +";
}

const struct buf *held_stores_report(struct held *h)
{
    struct buf *text = &h->stores->text;
    text->len = h->stores->len;
    check(buf_add(text, h->payload ? h->payload : "", h->payload_len) == 0);
    return text;
}

void held_tell_deletion(const struct worker *w, struct held *h)
{
    char why[KEYRING_WHY];
    json_t *o = h->payload != nullptr
                    ? json_read(h->payload, h->payload_len, 0, nullptr)
                    : json_object();
    check(o != nullptr && seal_open(&w->keys, "", o, why) == 0);
    const char *old = json_string_value(json_object_get(o, "output"));
    size_t len = json_string_length(json_object_get(o, "output"));
    json_t *output = json_sprintf("%s%s" DELETED_LINE, len > 0 ? old : "",
                                  len > 0 && old[len - 1] != '\n' ? "\n" : "");
    check(json_object_set_new(o, "output", output) == 0);
    free(h->payload);
    h->payload = h->large_result != nullptr
                     ? held_refer(w, h, h->large_result, json_incref(o))
                     : held_seal(w, h, json_write(o, JSON_COMPACT));
    check(h->payload != nullptr);
    h->payload_len = strlen(h->payload);
    h->stores->is_told = true;
    json_decref(o);
}
