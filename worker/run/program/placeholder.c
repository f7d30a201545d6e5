/* SPDX-License-Identifier: MIT */
#include "placeholder.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "task/task.h"

/* ---- Placeholders -------------------------------------------------------- */

static enum token_kind index_read(struct token *t)
{
    const char *digits = t->text + 5;
    size_t n = t->len - 5;

    if (n == 0 || n > 6)
        return TOKEN_BAD;
    t->index = 0;
    for (size_t i = 0; i < n; i++) {
        if (digits[i] < '0' || digits[i] > '9')
            return TOKEN_BAD;
        t->index = t->index * 10 + (size_t)(digits[i] - '0');
    }
    return TOKEN_ARG;
}

/* parents.ID.result or parents.ID.status. An ID may contain dots, even
 * ".result". */
static enum token_kind parent_read(struct token *t)
{
    static const char result[] = ".result", status[] = ".status";
    const size_t prefix = strlen("parents."), suffix = strlen(result);
    const char *end = t->text + t->len - suffix;

    if (t->len <= prefix + suffix)
        return TOKEN_BAD;
    t->name = t->text + prefix;
    t->name_len = t->len - prefix - suffix;
    if (!task_ref_is_valid(t->name, t->name_len))
        return TOKEN_BAD;
    if (memcmp(end, result, suffix) == 0)
        return TOKEN_RESULT;
    return memcmp(end, status, suffix) == 0 ? TOKEN_STATUS : TOKEN_BAD;
}

static enum token_kind var_read(struct token *t)
{
    t->name = t->text + 5;
    t->name_len = t->len - 5;
    return t->name_len < TOKEN_NAME_MAX ? TOKEN_VAR : TOKEN_BAD;
}

static int is_word(const struct token *t, const char *word)
{
    return t->len == strlen(word) && memcmp(t->text, word, t->len) == 0;
}

static int begins(const struct token *t, const char *word)
{
    size_t len = strlen(word);

    return t->len > len && memcmp(t->text, word, len) == 0;
}

/* ---- Misspelt ones ------------------------------------------------------- */

/* Does it look like a misspelt placeholder? A word with a dot does: {agrs.0},
 * {parent.a.result}; no program needs that in braces. Many need a lone word, so
 * of these only some near ours do. Blanks around it do not matter; with blanks
 * inside it is text. */
static int is_near(const char *text, size_t len)
{
    static const char *const words[] = {"arg",  "args",   "argv",   "var",
                                        "vars", "parent", "parents"};
    size_t n = 0;

    while (len > 0 && isspace((unsigned char)*text))
        text++, len--;
    while (len > 0 && isspace((unsigned char)text[len - 1]))
        len--;
    for (size_t i = 0; i < len; i++)
        if (isspace((unsigned char)text[i]))
            return 0;
    while (n < len && isalpha((unsigned char)text[n]))
        n++;
    if (n > 0 && n < len && text[n] == '.')
        return 1;
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (n == strlen(words[i]) && strncasecmp(text, words[i], n) == 0 &&
            (n == len || text[n] == '['))
            return 1;
    return 0;
}

/* Reads what is between the braces. LITERAL: it does not look like a
 * placeholder. */
static enum token_kind inside_read(struct token *t, const char *text,
                                   size_t len)
{
    t->text = text;
    t->len = len;
    if (is_word(t, "args"))
        return TOKEN_ARGS;
    if (is_word(t, "id"))
        return TOKEN_ID;
    if (is_word(t, "step.state"))
        return TOKEN_STATE;
    if (is_word(t, "step.signal"))
        return TOKEN_SIGNAL;
    if (begins(t, "args."))
        return index_read(t);
    if (begins(t, "vars."))
        return var_read(t);
    if (begins(t, "parents."))
        return parent_read(t);
    return is_near(text, len) ? TOKEN_BAD : TOKEN_LITERAL;
}

/* ---- Tokens -------------------------------------------------------------- */

static enum token_kind literal(const char **p, struct token *t,
                               const char *text, size_t len, const char *next)
{
    t->text = text;
    t->len = len;
    *p = next;
    return t->kind = TOKEN_LITERAL;
}

/* The length up to the next brace that may begin a placeholder. */
static size_t text_len(const char *s)
{
    static const char id[] = "{id}";
    size_t len = strcspn(s, "{");

    while (len > 0 && s[len - 1] == '$' && strncmp(s + len, id, 4) == 0)
        len += 4 + strcspn(s + len + 4, "{");
    return len;
}

/* s begins with two braces. If one brace would begin a placeholder here, or a
 * misspelt one, this is its escaped form: text, with one brace of each pair. */
static enum token_kind escaped_read(const char **p, struct token *t,
                                    const char *s)
{
    size_t len = strcspn(s + 2, "{}");
    int ends = (s[len + 2] == '}') + (strncmp(s + len + 2, "}}", 2) == 0);

    if (ends == 1 || inside_read(t, s + 2, len) == TOKEN_LITERAL)
        return literal(p, t, s, 1, s + 1);
    return literal(p, t, s + 1, len + 1 + (ends > 0), s + len + 2 + ends);
}

enum token_kind token_read(const char **p, struct token *t)
{
    const char *s = *p;

    if (*s == '\0')
        return t->kind = TOKEN_END;
    if (*s != '{')
        return literal(p, t, s, text_len(s), s + text_len(s));
    if (s[1] == '{')
        return escaped_read(p, t, s);

    size_t len = strcspn(s + 1, "{}");
    int is_closed = s[len + 1] == '}';
    t->kind = inside_read(t, s + 1, len);
    if (t->kind == TOKEN_LITERAL)
        return literal(p, t, s, len + 1, s + len + 1);
    if (t->kind == TOKEN_BAD || !is_closed) {
        t->text = s;
        t->len = len + 1 + (size_t)is_closed;
        return t->kind = TOKEN_BAD;
    }
    *p = s + len + 2;
    return t->kind;
}
