/* SPDX-License-Identifier: MIT */
#include "part.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "redis/cluster/slots.h"

/* The parts of a broadcast, ID@1 and so on, live where it lives. */
unsigned part_slot(const char *id)
{
    return slots_of_text(id, strcspn(id, "@"));
}

/* CRC-16 is linear: each bit of the slot has a pattern of bits in the last four
 * characters that changes it alone. Such a character has four of them: "01234567" and
 * "pqrstuvw". */
void part_id_join(char *id, const char *other)
{
    static const unsigned patterns[] = {0x0158, 0x0aad, 0x27b3, 0x11c4, 0x31fb,
                                        0x22aa, 0x0881, 0x27b7, 0x1104, 0x22c0,
                                        0x0048, 0x088d, 0x23f3, 0x022e};
    char *end = id + strlen(id) - 4;
    memcpy(end, "0000", 4);
    unsigned differ = part_slot(id) ^ part_slot(other), bits = 0;
    for (int i = 0; i < 14; i++)
        if (differ >> i & 1)
            bits ^= patterns[i];
    for (int i = 0; i < 4; i++) {
        unsigned four = bits >> (12 - 4 * i) & 15;
        end[i] = (char)('0' | (four & 7) | (four & 8) << 3);
    }
}

int part_of_id(const char *id, int n)
{
    return n > 1 ? (int)(part_slot(id) % (unsigned)n) : 0;
}

void part_name(char name[static STINT_NAME_LEN + 1], const char *group,
               int part)
{
    size_t len = strnlen(group, STINT_NAME_LEN);
    memmove(name, group, len);
    name[len] = '\0';
    if (part == 0)
        return;
    if (len > STINT_NAME_LEN - PARTS_SUFFIX_MAX)
        len = STINT_NAME_LEN - PARTS_SUFFIX_MAX;
    snprintf(name + len, PARTS_SUFFIX_MAX + 1, "~%u",
             (unsigned)part % PARTS_MAX);
}

size_t part_group_len(const char *name)
{
    return strcspn(name, "~");
}

int part_read(const char *text, size_t len,
              char group[static STINT_NAME_LEN + 1])
{
    const char *blank = memchr(text, ' ', len);
    size_t name_len = blank != NULL ? (size_t)(blank - text) : len;
    long n = blank != NULL ? strtol(blank + 1, NULL, 10) : 1;
    if (name_len > STINT_NAME_LEN || n < 1 || n > PARTS_MAX)
        return 0;
    memcpy(group, text, name_len);
    group[name_len] = '\0';
    return (int)n;
}

void part_ref_fold(char *ref)
{
    size_t slash = strcspn(ref, "/"), group = part_group_len(ref);
    if (group < slash)
        memmove(ref + group, ref + slash, strlen(ref + slash) + 1);
}
