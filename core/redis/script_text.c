/* SPDX-License-Identifier: MIT */
/* Cuts the script of a verb out of the library, for a Redis without functions.
 * The script holds the library's loader, the modules that the verb's function
 * lists, and that function. lua/link.awk writes the same text. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "lua_scripts.h"
#include "script.h"

#define MODULE   "\nsources["
#define FUNCTION "\nredis.register_function{function_name='stint_"
#define CALL     "return (function(KEYS, ARGV)\n%s\nend)(KEYS, ARGV)\n"

/* Returns where a string begins that the library must have. */
static const char *find_text(const char *from, const char *text)
{
    const char *at = strstr(from, text);
    check(at != NULL);
    return at;
}

/* Returns the body of a verb's function. The caller frees it. */
static char *body_of(const char *functions, const char *verb)
{
    char head[160];
    snprintf(head, sizeof(head),
             FUNCTION "%s', callback=function(KEYS, ARGV)\n", verb);
    const char *body = find_text(functions, head) + strlen(head);
    return strndup(body, (size_t)(find_text(body, "\nend, flags={") - body));
}

/* module: points to MODULE, behind which the name stands in quotes. */
static int is_listed(const char *module, const char *body)
{
    const char *quoted = module + strlen(MODULE);
    char name[128];
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(quoted, "]"), quoted);
    return strstr(body, name) != NULL;
}

char *script_text(enum script_id id)
{
    const char *functions = find_text(lua_library, FUNCTION);
    char *body = body_of(functions, lua_scripts[id].name);
    char *text = body != NULL ? malloc(lua_library_len) : NULL;
    if (text == NULL) {
        free(body);
        return NULL;
    }
    const char *at = find_text(lua_library, "\n") + 1;
    size_t len = 0;
    for (int is_wanted = 1; at < functions;) { /* first comes the loader */
        const char *next = strstr(at, MODULE);
        size_t n = (size_t)((next != NULL ? next : functions) + 1 - at);
        if (is_wanted) {
            memcpy(text + len, at, n);
            len += n;
        }
        is_wanted = next != NULL && is_listed(next, body);
        at += n;
    }
    snprintf(text + len, lua_library_len - len, CALL, body);
    free(body);
    return text;
}
