/* SPDX-License-Identifier: MIT */
#include "task_name.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "bounds.h"
#include "err.h"
#include "time/clock.h"

static_assert(WORD_BYTES_MAX == STINT_NAME_LEN &&
                  WORD_BYTES_MAX == STINT_ID_LEN,
              "what the manual says");

static int name_is_of(const char *s, size_t len, size_t most, const char *more)
{
    for (size_t i = 0; i < len; i++) {
        char c = s[i];
        if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
              (c >= '0' && c <= '9') || (c != '\0' && strchr(more, c))))
            return 0;
    }
    return len >= 1 && len <= most;
}

int task_id_is_valid(const char *id, size_t len)
{
    return name_is_of(id, len, STINT_ID_LEN, "_.:-");
}

int task_name_is_valid(const char *name, size_t len)
{
    return name_is_of(name, len, STINT_NAME_LEN, "_.:/-");
}

int task_group_is_valid(const char *name, size_t len)
{
    return name_is_of(name, len, STINT_NAME_LEN, "_.-");
}

int task_batch_is_valid(const char *name, size_t len)
{
    return name_is_of(name, len, BATCH_NAME_LEN, "_.:-");
}

int task_ref_is_valid(const char *ref, size_t len)
{
    const char *slash = memchr(ref, '/', len);
    if (slash == NULL)
        return task_id_is_valid(ref, len);
    size_t group = (size_t)(slash - ref);
    return task_group_is_valid(ref, group) &&
           task_id_is_valid(slash + 1, len - group - 1);
}

static void random_fill(void *data, size_t len)
{
    char *at = data;
    while (len > 0) {
        ssize_t n = getrandom(at, len, 0);
        check(n > 0 || errno == EINTR);
        if (n > 0) {
            at += n;
            len -= (size_t)n;
        }
    }
}

static const char digits[] = "0123456789abcdefghjkmnpqrstvwxyz";

int64_t task_id_time(const char *id)
{
    int64_t ms = 0;
    /* Characters 10 and 13 hold the version and the variant of the UUID. */
    if (strspn(id, digits) != 26 || id[26] != '\0' || id[0] != '0' ||
        strchr("ef", id[10]) == NULL || strchr("89abrstv", id[13]) == NULL)
        return 0;
    for (int i = 0; i < 10; i++)
        ms = ms * 32 + (strchr(digits, id[i]) - digits);
    return ms;
}

void task_id_make(char id[static STINT_ID_LEN + 1])
{
    uint64_t r, us = (uint64_t)clock_wall_us();
    random_fill(&r, sizeof(r));
    /* These 12 bits hold the fraction of the millisecond (RFC 9562, 6.2, method
     * 3). So the ids that a program makes sort in the order of their making. */
    uint64_t high = us / 1000 << 16 | 0x7000 | us % 1000 * 4096 / 1000;
    uint64_t low = (r >> 2) | (UINT64_C(1) << 63);
    for (int i = 25; i >= 0; i--) {
        id[i] = digits[low & 31];
        low = (low >> 5) | (high << 59);
        high >>= 5;
    }
    id[26] = '\0';
}

void task_ref_split(const char **group, const char **id,
                    char room[static STINT_NAME_LEN + 1])
{
    size_t len = strcspn(*id, "/");
    if ((*id)[len] != '/' || !task_ref_is_valid(*id, strlen(*id)))
        return;
    memcpy(room, *id, len);
    room[len] = '\0';
    *group = room;
    *id += len + 1;
}
