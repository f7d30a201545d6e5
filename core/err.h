/* SPDX-License-Identifier: MIT */
/* Errors are for failures that come from outside. check() is for our own
 * bugs. */
#ifndef STINT_CORE_ERR_H
#define STINT_CORE_ERR_H

#include <stint/stint.h>

/* Sets *err unless it is set already: the first error wins. Returns -1. */
int err_set(struct stint_err *err, enum stint_code code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Puts "prefix: " before the text. Returns -1. */
int err_wrap(struct stint_err *err, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Sets SYSTEM with strerror(errno). Returns -1. */
int err_errno(struct stint_err *err, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Sets INVALID, and says that the arguments in `names` must not be NULL.
 * Returns -1. */
int err_null(struct stint_err *err, const char *names);
/* Returns 1 if the array or one of its n pointers is NULL. An empty array may
 * be NULL. */
int has_null(const void *pointers, size_t n);
/* Sets the error from an error reply of Redis, by looking up its first word in
 * STINT_CODES. WRONGPASS and NOPERM become AUTH, and MASTERDOWN and NOREPLICAS
 * become READONLY. Returns -1. */
int err_from_reply(struct stint_err *err, const char *text, size_t len);
/* Redis 6 puts a prefix of its own before the error of a command in a script.
 * Returns the length of that prefix, if the error is one that callers act
 * on. */
size_t err_script_prefix(const char *text, size_t len);
/* Returns 1 if Redis has refused a connection because it has too many. */
int err_is_maxclients(const struct stint_err *err);
/* A public function begins with ERR_OWN(err). From there on, `err` is an empty
 * error of its own, so that nothing depends on what the caller's error holds.
 * When the function returns, an error is copied to the caller's `err`, unless
 * that is NULL. */
struct err_own {
    struct stint_err own, *callers;
};
void err_own_end(struct err_own *e);
#define ERR_OWN(err)                                                           \
    struct err_own err_own                                                     \
        __attribute__((cleanup(err_own_end))) = {.callers = (err)};            \
    (err) = &err_own.own

/* Adds a wrong field to the list; beyond STINT_ERRORS_MAX it is dropped. */
void errors_add(struct stint_errors *errors, const char *field, const char *fmt,
                ...) __attribute__((format(printf, 3, 4)));

/* Aborts with the file, line and condition if that is false. It is never
 * compiled out. */
#define check(x) ((x) ? (void)0 : check_failed(__FILE__, __LINE__, #x))
[[noreturn]] void check_failed(const char *file, int line, const char *what);

/* This text follows the message that a task does not exist, if the caller wants
 * its result. */
#define ERR_WHY_GONE                                                           \
    ". A finished task is deleted after its result_ttl, or when Redis is "     \
    "short of memory"

#endif
