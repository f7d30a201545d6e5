/* SPDX-License-Identifier: MIT */
/* Splits an element of "exec" into text and placeholders:
 *
 *     {args}               all arguments
 *     {args.N}             one of them, counted from 0
 *     {vars.NAME}
 *     {id}                 the task's; but ${id} is text, for shells
 *     {parents.ID.result}  of a task this one depends on
 *     {parents.ID.status}
 *     {step.state}         null if there is none
 *     {step.signal}
 *
 * Other braces are text, as in {print $1}. Two braces make text of what would
 * be a placeholder: {{args.0}}. */
#ifndef STINT_WORKER_PLACEHOLDER_H
#define STINT_WORKER_PLACEHOLDER_H

#include <stddef.h>

/* BAD: a misspelt placeholder. */
enum token_kind {
    TOKEN_END,
    TOKEN_LITERAL,
    TOKEN_ARGS,
    TOKEN_ARG,
    TOKEN_VAR,
    TOKEN_ID,
    TOKEN_RESULT,
    TOKEN_STATUS,
    TOKEN_STATE,
    TOKEN_SIGNAL,
    TOKEN_BAD
};

#define TOKEN_NAME_MAX 1600 /* bytes of a variable's or a parent's name */

struct token {
    enum token_kind kind;
    const char *text; /* between the braces; for LITERAL and BAD all of it */
    size_t len;
    size_t index;     /* of {args.N} */
    const char *name; /* of a variable, or a parent's ID */
    size_t name_len;
};

/* Reads the token at *p and moves on. */
enum token_kind token_read(const char **p, struct token *t);

#endif
