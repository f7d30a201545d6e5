/* SPDX-License-Identifier: MIT */
/* stint key: makes and rotates the keys that encrypt payloads. */
#include "cli.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "key_check.h"
#include "key_sessions.h"
#include "task/seal.h"

const char cmd_key_usage[] =
    "usage: stint key add|use|rotate|list|check|reencrypt|decrypt [ID]\n"
    "                 [options]\n"
    "\n"
    "Manages the keys that encrypt payloads.\n"
    "\n"
    "  add               Make a key, and print its id. It creates the file\n"
    "                    if there is none.\n"
    "  use ID            Encrypt with this key. The others still decrypt.\n"
    "  rotate            Add a key, and use it at once.\n"
    "  list              Print the ids of the keys.\n"
    "  check             Print the tasks, sessions and outboxes that need a\n"
    "                    key that the file lacks. Exit with 1 if there are\n"
    "                    any.\n"
    "  reencrypt         Encrypt the values of all sessions with the key that\n"
    "                    is in use.\n"
    "  decrypt           Decrypt JSON lines from stdin, such as the refused\n"
    "                    tasks of a spool.\n"
    "  --file FILE       The key file. Default: $STINT_KEY_FILE.\n";

enum { KEY_ID_FIRST = 100000000, KEY_ID_MAX = 999999999 };

struct key_job {
    const struct common *common;
    const char *path;
    const char *id; /* of use */
    bool json;
    struct keyring keys;
    int64_t changed; /* the id of the key that was added or chosen */
};

/* ---- The file ------------------------------------------------------------ */

static void secret_write(FILE *to, const unsigned char *secret)
{
    for (size_t i = 0; i < KEY_BYTES; i++)
        fprintf(to, "%02x", secret[i]);
    fputc('\n', to);
}

/* Keeps owner and mode of the old file: services must still read it. */
static bool file_fill(FILE *to, const struct key_job *j)
{
    struct stat old;
    int fd = fileno(to);
    if (!stat(j->path, &old) &&
        (fchown(fd, old.st_uid, old.st_gid) || fchmod(fd, old.st_mode & 0777)))
        return false;
    fputs("unique ", to);
    secret_write(to, j->keys.unique);
    for (size_t i = 0; i < j->keys.n; i++) {
        fprintf(to, "%" PRId64 " ", j->keys.at[i].id);
        secret_write(to, j->keys.at[i].secret);
    }
    return !fflush(to) && !fsync(fd);
}

/* Readers find the old file or the new one, also after a power cut. */
static int file_replace(const struct key_job *j, int dir)
{
    char fresh[PATH_MAX + 8];
    snprintf(fresh, sizeof fresh, "%s.XXXXXX", j->path);
    int fd = mkstemp(fresh);
    FILE *to = fd >= 0 ? fdopen(fd, "w") : NULL;
    bool done =
        to && file_fill(to, j) && !rename(fresh, j->path) && !fsync(dir);
    if (!done)
        message("cannot write %s: %s", j->path, strerror(errno));
    if (!done && fd >= 0)
        unlink(fresh);
    if (to)
        fclose(to);
    return done ? EXIT_DONE : EXIT_FAILED;
}

/* Opens the file's directory and locks it: two changes at once would lose a
 * key. -1: after a message. */
static int dir_lock(const char *path)
{
    char *copy = text_copy(path, strlen(path));
    int dir = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    free(copy);
    if (dir >= 0 && !flock(dir, LOCK_EX))
        return dir;
    message("cannot write %s: %s", path, strerror(errno));
    if (dir >= 0)
        close(dir);
    return -1;
}

/* ---- The verbs ----------------------------------------------------------- */

/* Returns an id above all ids of the file, because Redis tells the newer of two
 * keys by its id. The ids are random, so that those of different files differ. */
static int64_t key_id_next(const struct keyring *k, uint32_t random)
{
    int64_t highest = 0;
    for (size_t i = 0; i < k->n; i++)
        highest = k->at[i].id > highest ? k->at[i].id : highest;
    if (!highest)
        return KEY_ID_FIRST + random % (4 * KEY_ID_FIRST);
    /* A step takes at most a thousandth of the ids that are left. */
    return highest + 1 + random % ((KEY_ID_MAX - highest) / 1000 + 1);
}

static int key_add(struct key_job *j)
{
    struct keyring *k = &j->keys;
    uint32_t number = 0;
    if (k->n == KEYRING_MAX) {
        message("%s has %d keys already: delete the line of one that no task "
                "needs",
                j->path, KEYRING_MAX);
        return EXIT_USAGE;
    }
    if (RAND_bytes((unsigned char *)&number, sizeof number) != 1 ||
        RAND_bytes(k->at[k->n].secret, KEY_BYTES) != 1 ||
        (!k->n && RAND_bytes(k->unique, KEY_BYTES) != 1)) {
        message("the system gives no random bytes");
        return EXIT_FAILED;
    }
    j->changed = key_id_next(k, number);
    if (j->changed > KEY_ID_MAX) {
        message("%s has a key with the highest possible id", j->path);
        return EXIT_USAGE;
    }
    k->at[k->n++].id = j->changed;
    return EXIT_DONE;
}

static void key_to_front(struct keyring *k, const struct key *key)
{
    struct key first = *key;
    memmove(k->at + 1, k->at, (size_t)(key - k->at) * sizeof *key);
    k->at[0] = first;
}

static int key_use(struct key_job *j)
{
    j->changed = key_id_read(j->id, '\0');
    const struct key *key = keyring_find(&j->keys, j->changed);
    if (key)
        key_to_front(&j->keys, key);
    else
        message("%s has no key %s", j->path, j->id);
    return key ? EXIT_DONE : EXIT_FAILED;
}

static int key_rotate(struct key_job *j)
{
    int status = key_add(j);
    if (!status)
        key_to_front(&j->keys, &j->keys.at[j->keys.n - 1]);
    return status;
}

static void key_print(const struct key_job *j, int64_t id)
{
    bool encrypts = id == j->keys.at[0].id;
    if (j->json)
        printf("{\"id\":%" PRId64 ",\"encrypts\":%s}\n", id,
               encrypts ? "true" : "false");
    else
        printf("%" PRId64 "%s\n", id,
               encrypts && !j->changed ? " encrypts" : "");
}

static int key_list(struct key_job *j)
{
    for (size_t i = 0; i < j->keys.n; i++)
        key_print(j, j->keys.at[i].id);
    return EXIT_DONE;
}

static int key_check(struct key_job *j)
{
    return key_check_run(j->common, j->path, &j->keys);
}

static int key_reencrypt(struct key_job *j)
{
    return key_reencrypt_run(j->common, &j->keys);
}

/* A line is a run, a task, or an object with a "task". */
static int line_decrypt(const struct key_job *j, const char *text,
                        size_t number)
{
    char why[KEYRING_WHY] = "not JSON";
    json_t *line = json_loads(text, 0, NULL);
    json_t *task = json_object_get(line, "task"), *o = task ? task : line;
    const char *function = json_string_value(json_object_get(o, "function"));
    if (line && !seal_open(&j->keys, function ? function : "", o, why)) {
        json_print(line);
        return EXIT_DONE;
    }
    json_decref(line);
    message("stdin: line %zu: %s", number, why);
    return EXIT_FAILED;
}

static int key_decrypt(struct key_job *j)
{
    char *text = NULL;
    size_t cap = 0;
    int status = EXIT_DONE;
    for (size_t number = 1; getline(&text, &cap, stdin) > 0; number++)
        if (line_decrypt(j, text, number))
            status = EXIT_FAILED;
    if (!feof(stdin)) {
        message("stdin: %s", strerror(errno));
        status = EXIT_FAILED;
    }
    free(text);
    return status;
}

static const struct key_verb {
    const char *name;
    int (*run)(struct key_job *j);
    size_t n_words;
    enum { READS, WRITES, CREATES } does;
} verbs[] = {
    {"add", key_add, 1, CREATES},           {"use", key_use, 2, WRITES},
    {"rotate", key_rotate, 1, WRITES},      {"list", key_list, 1, READS},
    {"check", key_check, 1, READS},         {"decrypt", key_decrypt, 1, READS},
    {"reencrypt", key_reencrypt, 1, READS},
};

static int verb_run(const struct key_verb *v, struct key_job *j)
{
    char why[KEYRING_WHY];
    struct stat st;
    int dir = v->does != READS ? dir_lock(j->path) : -1;
    if (v->does != READS && dir < 0)
        return EXIT_FAILED;
    bool is_new = v->does == CREATES && lstat(j->path, &st) && errno == ENOENT;
    int status = EXIT_USAGE;
    if (is_new || !keyring_load(&j->keys, j->path, why))
        status = v->run(j);
    else
        message("%s", why);
    if (dir < 0)
        return status;
    if (!status)
        status = file_replace(j, dir);
    if (!status)
        key_print(j, j->changed);
    close(dir);
    return status;
}

int cmd_key_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *path = NULL;
    const struct key_verb *v = NULL;
    const struct option_row rows[] = {{"file", OPTION_TEXT, &path}};
    int status = options_parse(c, rows, 1, &common, argc, argv);
    const struct words *w = &common.words;
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (w->n == verbs[i].n_words && !strcmp(w->at[0], verbs[i].name))
            v = &verbs[i];
    path = path ? path : keyring_path();
    if (status < 0 && !v)
        status = usage_fail(
            c,
            "key needs add, use ID, rotate, list, check, reencrypt or decrypt");
    else if (status < 0 && !(path && *path))
        status = usage_fail(c, "key needs --file or STINT_KEY_FILE");
    else if (status < 0) {
        char *real = realpath(path, NULL); /* a link stays a link */
        struct key_job j = {.common = &common,
                            .path = real ? real : path,
                            .id = w->at[w->n - 1],
                            .json = common.json};
        status = verb_run(v, &j);
        keyring_close(&j.keys);
        free(real);
    }
    words_free(&common.words);
    return status;
}
