/* SPDX-License-Identifier: MIT */
/* The lines with which a program answers for the tasks a and b of one call. The
 * first byte is how many bytes come at once; no outcome depends on that. */
#include "fuzz.h"

#include "run/collection.h"
#include "run/result.h"

/* Returns the outcomes of both. */
static int feed(const char *data, size_t size, size_t step)
{
    struct run a = {.id = "a", .json = "{}", .json_len = 2}, b = a;
    const struct run_result call = {.outcome = RUN_COMPLETED};
    int outcomes = 0;
    b.id = "b";
    struct collection *c = collection_new((struct run *[]){&a, &b}, 2);
    for (size_t at = 0; at < size; at += step)
        collection_read(c, data + at, size - at < step ? size - at : step);
    collection_read(c, "\n", 1);
    for (int i = 0; i < c->n; i++) {
        struct run_result r;
        int is_answered = member_judge(&c->members[i], &call, &r);
        must((r.outcome == RUN_FAILED) == (r.error != NULL));
        must(r.result == NULL || result_fault(r.result, r.result_len) == NULL);
        outcomes = outcomes * 100 + is_answered * 10 + (int)r.outcome;
    }
    collection_free(c);
    return outcomes;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2)
        return 0;
    const char *text = (const char *)data + 1;
    must(feed(text, size - 1, data[0] + 1u) == feed(text, size - 1, size));
    return 0;
}
