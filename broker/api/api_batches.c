/* SPDX-License-Identifier: MIT */
/* Batches: their counts, and changes of one as a whole. */
#include "api.h"
#include "task/public_json.h"
#include "text/json_build.h"

static int batch_add(const struct stint_batch *b, void *arg)
{
    json_add(arg, batch_json(b));
    return 0;
}

static int batch_answer(const struct stint_batch *b, void *arg)
{
    call_json(arg, 200, batch_json(b));
    return 0;
}

int api_batches(stint *s, struct http_call *c, struct stint_err *err)
{
    json_t *o = json_new_object(), *batches = json_new_array();
    json_put(o, "batches", batches);
    if (stint_batches(s, NULL, batch_add, batches, err)) {
        json_decref(o);
        return -1;
    }
    call_json(c, 200, o);
    return 0;
}

int api_batch(stint *s, struct http_call *c, struct stint_err *err)
{
    return stint_batches(s, call_segment(c, "batch"), batch_answer, c, err);
}

static int batch_change(stint *s, struct http_call *c, const char *action,
                        struct stint_err *err)
{
    if (stint_change_batch(s, call_segment(c, "batch"), action, err))
        return -1;
    return api_batch(s, c, err);
}

int api_batch_close(stint *s, struct http_call *c, struct stint_err *err)
{
    return batch_change(s, c, "close", err);
}

int api_batch_stop(stint *s, struct http_call *c, struct stint_err *err)
{
    return batch_change(s, c, "stop", err);
}

int api_batch_requeue(stint *s, struct http_call *c, struct stint_err *err)
{
    return batch_change(s, c, "requeue", err);
}

int api_batch_delete(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *name = call_segment(c, "batch");
    if (stint_change_batch(s, name, "delete", err))
        return -1;
    call_json(c, 200, batch_deleted_json(name));
    return 0;
}
