/* SPDX-License-Identifier: MIT */
/* JSON as Stint reads and writes it. All that writes JSON for others, or for
 * Redis, goes through json_write, so that a number has the same text
 * everywhere. No I/O. */
#ifndef STINT_CORE_JSON_TEXT_H
#define STINT_CORE_JSON_TEXT_H

#include <jansson.h>
#include <stddef.h>

#define NUMBER_TEXT_LEN 32  /* with the NUL */
#define JSON_FAULT_LEN  120 /* the same */

/* Writes the fewest digits that are read back as the same double, as Python
 * does: "0.1", "1e16", "2.5e-7"; a real that is whole stays one ("5.0"). The
 * locale does not matter. x is finite. Returns text. */
char *json_number_write(char text[static NUMBER_TEXT_LEN], double x);
/* Returns the value of a number of JSON, whatever the locale. It changes the
 * text. */
double json_number_read(char *text);
/* Returns the first byte that does not stand for itself in a string of JSON: a
 * quote, a backslash, a control character, or what is not UTF-8. Returns `end`
 * if there is none. */
const char *json_literal_end(const char *at, const char *end);
/* Works like json_loadb, with any flag but JSON_DISABLE_EOF_CHECK. If it returns
 * NULL, errno is ENOMEM, or else 0 and `why` says what is wrong. */
json_t *json_read(const char *text, size_t len, size_t flags,
                  json_error_t *why);
/* Why it is NULL, for behind the text's name: what JSON allows and Stint does not
 * take, as "holds an integer of more than 64 bits"; otherwise "is not JSON". A
 * constant. */
const char *json_fault(const json_error_t *why);
/* The same, and where, and what the parser has to say of what is not JSON. */
void json_fault_write(char text[static JSON_FAULT_LEN],
                      const json_error_t *why);
/* Works like json_dumps, with the flags JSON_COMPACT, JSON_ENCODE_ANY,
 * JSON_SORT_KEYS and JSON_REAL_PRECISION. Reals get the digits that they need.
 * The caller frees the text. Returns NULL without memory. */
char *json_write(const json_t *v, size_t flags);
/* Returns 1 if the text certainly has more than `most` bytes, however compactly it
 * is written. Ask before you parse a large text, because its tree may need fifty
 * times its size. */
int json_is_larger(const char *text, size_t len, size_t most);
/* Has it more levels of arrays and objects than that? */
int json_is_deeper(json_t *v, int most);
/* The same for a text. It needs no recursion, so ask before you parse. */
int json_text_is_deeper(const char *text, size_t len, int most);

#endif
