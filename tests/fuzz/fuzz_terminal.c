/* SPDX-License-Identifier: MIT */
/* Output of runs on a terminal: whatever comes, only lines and colours go out;
 * the same in one piece as in two; and what went out stays as it is. */
#define _GNU_SOURCE /* open_memstream */
#include <locale.h>

#include "fuzz.h"

#include "output/terminal.h"

void *memory_grow(void *old, size_t n, size_t size)
{
    void *p = realloc(old, n * size);
    must(p != NULL);
    return p;
}

/* width > 0: what there is of it is shown in between. */
static char *shown(const char *text, const char *more, bool colour,
                   size_t width)
{
    char *out = NULL;
    size_t len;
    struct terminal t = {.colour = colour, .width = width};
    t.to = open_memstream(&out, &len);
    must(t.to != NULL);
    terminal_add(&t, text);
    if (width > 0)
        terminal_show(&t);
    terminal_add(&t, more);
    must(t.room <= 4 * TERMINAL_COLUMNS_MAX);
    terminal_end(&t);
    must(fclose(t.to) == 0);
    must(strlen(out) == len);
    return out;
}

/* Colours: ESC [ numbers m. */
static void is_harmless(const char *p, bool colour)
{
    for (; *p != '\0'; p++) {
        if (*p == '\x1b') {
            must(colour && p[1] == '[');
            p += 2 + strspn(p + 2, "0123456789;");
            must(*p == 'm');
        }
        must((unsigned char)*p >= 0x20 || *p == '\n');
        must(*p != 0x7f);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 1)
        return 0;
    setlocale(LC_CTYPE, "C.UTF-8");
    char *text = text_of(data + 1, size - 1);
    size_t len = strlen(text), cut = len > 0 ? data[0] % (len + 1) : 0;
    while ((unsigned char)text[cut] >= 0x80) /* not within a character */
        cut++;
    char *head = text_of((const uint8_t *)text, cut);
    char *whole = shown(text, "", true, 0);
    char *pieces = shown(head, text + cut, true, 0);
    char *plain = shown(text, "", false, 0);
    char *again = shown(plain, "", true, 0);
    is_harmless(whole, true);
    is_harmless(plain, false);
    must(strcmp(whole, pieces) == 0);
    must(strcmp(plain, again) == 0);
    free(shown(head, text + cut, true, 1 + data[0] % 90));
    free(again);
    free(plain);
    free(pieces);
    free(whole);
    free(head);
    free(text);
    return 0;
}
