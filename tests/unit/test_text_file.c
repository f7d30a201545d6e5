/* SPDX-License-Identifier: MIT */
/* Files as people save them: whatever reads one reads it in every form. */
#include <sys/stat.h>
#include <unistd.h>

#include "../test.h"
#include "auth/auth.h"
#include "config/config.h"
#include "redis/url/conf.h"
#include "server/broker_config.h"
#include "text/text_file.h"
#include "webhook/webhook_config.h"
#include "webhook/webhook_sign.h"

static char path[] = "/tmp/stint-text.XXXXXX";

static void write_bytes(const char *bytes, size_t len)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_int_equal(fwrite(bytes, 1, len, f), len);
    assert_int_equal(fclose(f), 0);
}

/* ---- Readers: 0, if the file says what it should ---------------------------- */

static int worker_json(struct stint_err *err)
{
    struct config c;
    config_init(&c);
    int rc = config_load(&c, path, err);
    int fits = rc == 0 && c.concurrency == 7;
    config_close(&c);
    return fits ? 0 : -1;
}

static int broker_json(struct stint_err *err)
{
    struct broker_config s;
    struct broker_options o = {.config_path = path};
    int rc = broker_config_read(&s, &o, err);
    int fits = rc == 0 && s.hide.n == 1 && strcmp(s.hide.at[0], "pin") == 0;
    broker_config_close(&s);
    return fits ? 0 : -1;
}

static int users(struct stint_err *err)
{
    struct auth a = {0};
    auth_load(&a, path, NULL, err);
    const struct auth_row *row = auth_user(&a, "ann");
    int fits = row != NULL && row->role == ROLE_ADMIN && a.n_users == 2;
    auth_close(&a);
    return fits ? 0 : -1;
}

static int tokens(struct stint_err *err)
{
    struct auth a = {0};
    auth_load(&a, NULL, path, err);
    int fits = auth_token(&a, "0123456789abcdefghij") != NULL;
    auth_close(&a);
    return fits ? 0 : -1;
}

static int password(struct stint_err *err)
{
    struct conf c = {0};
    char text[CONF_PASSWORD_CAP];
    snprintf(c.password_file, sizeof(c.password_file), "%s", path);
    return conf_password(&c, text, err) == 0 && strcmp(text, "open it") == 0
               ? 0
               : -1;
}

static int secret(struct stint_err *err)
{
    static const char wanted[] = "0123456789abcdef";
    struct webhook_config c;
    json_t *o = json_pack("{s:s, s:s, s:s}", "name", "x", "url",
                          "http://127.0.0.1/x", "secret_file", path);
    int rc = webhook_config_read(&c, o, 0, err);
    int fits = rc == 0 && c.secret_len == sizeof(wanted) - 1 &&
               memcmp(c.secret, wanted, c.secret_len) == 0;
    webhook_config_close(&c);
    json_decref(o);
    return fits ? 0 : -1;
}

static const struct {
    int (*read)(struct stint_err *err);
    const char *text;
} readers[] = {
    {worker_json, "{\n\"concurrency\": 7\n}\n"},
    {broker_json, "{\n\"hide\": [\"pin\"]\n}\n"},
    {users, "# us\nann:$6$salt$hash:admin\n\nbob:$6$salt$hash:read\n"},
    {tokens, "0123456789abcdefghij read ann\n"},
    {password, "open it\n"},
    {secret, "0123456789abcdef\n"},
};
#define READERS (sizeof(readers) / sizeof(*readers))

/* ---- Forms ------------------------------------------------------------------- */

/* The text behind `mark`, with CRLF if asked for, and each byte with so many NULs
 * before and behind it. */
static size_t save(char *to, const char *text, const char *mark, int crlf,
                   int before, int behind)
{
    size_t n = strlen(mark);
    memcpy(to, mark, n);
    for (const char *p = text; *p != '\0'; p++) {
        const char *bytes = crlf && *p == '\n' ? "\r\n" : p;
        for (int i = 0; i < (bytes == p ? 1 : 2); i++) {
            memset(to + n, 0, (size_t)(before + 1 + behind));
            to[n + (size_t)before] = bytes[i];
            n += (size_t)(before + 1 + behind);
        }
    }
    return n;
}

TEST(each_reader_reads_each_form)
{
    static const struct {
        const char *mark;
        int crlf;
    } forms[] = {{"", 0}, {"\xef\xbb\xbf", 0}, {"", 1}, {"\xef\xbb\xbf", 1}};
    char bytes[400];
    for (size_t i = 0; i < READERS; i++)
        for (size_t k = 0; k < sizeof(forms) / sizeof(*forms); k++) {
            struct stint_err err = {0};
            if (readers[i].read == secret && !webhook_can_sign())
                continue;
            write_bytes(bytes, save(bytes, readers[i].text, forms[k].mark,
                                    forms[k].crlf, 0, 0));
            if (readers[i].read(&err) != 0)
                fail_msg("reader %zu, form %zu: %s", i, k, err.text);
        }
}

TEST(utf16_is_refused_and_named_by_its_mark)
{
    static const struct {
        const char *mark;
        int before, behind;
    } forms[] = {
        {"\xff\xfe", 0, 1}, {"\xfe\xff", 1, 0}, {"", 0, 1}, {"", 1, 0}};
    char bytes[400];
    for (size_t i = 0; i < READERS; i++)
        for (size_t k = 0; k < sizeof(forms) / sizeof(*forms); k++) {
            struct stint_err err = {0};
            if (readers[i].read == secret && !webhook_can_sign())
                continue;
            write_bytes(bytes, save(bytes, readers[i].text, forms[k].mark, 1,
                                    forms[k].before, forms[k].behind));
            assert_int_equal(readers[i].read(&err), -1);
            if (forms[k].mark[0] != '\0' &&
                strstr(err.text, "is UTF-16: save it as UTF-8") == NULL)
                fail_msg("reader %zu, form %zu: %s", i, k, err.text);
        }
}

/* No name, token or role ends with a blank; a password may. */
TEST(blanks_at_the_end)
{
    static const char with[] = "ann:$6$salt$hash:admin \t\r\n"
                               "bob:$6$salt$hash:read  ";
    static const char token[] = "0123456789abcdefghij read \n";
    struct stint_err err = {0};
    write_bytes(with, sizeof(with) - 1);
    assert_int_equal(users(&err), 0);
    write_bytes(token, sizeof(token) - 1);
    assert_int_equal(tokens(&err), 0);
    write_bytes("open it \n", 9);
    assert_int_equal(password(&err), -1); /* that is another one */
}

/* ---- The function itself -------------------------------------------------------- */

TEST(a_file_is_bounded)
{
    char why[TEXT_FILE_WHY], bytes[9000];
    size_t len;
    memset(bytes, 'x', sizeof(bytes));
    write_bytes(bytes, sizeof(bytes));
    FILE *f = fopen(path, "r");
    assert_non_null(f);
    char *text = text_file_load(fileno(f), sizeof(bytes), &len, why);
    assert_non_null(text);
    assert_int_equal(len, sizeof(bytes));
    assert_memory_equal(text, bytes, len);
    free(text);
    rewind(f);
    assert_null(text_file_load(fileno(f), sizeof(bytes) - 1, &len, why));
    assert_string_equal(why, "has over 8999 bytes");
    fclose(f);
    f = fopen("/tmp", "r");
    assert_non_null(f);
    assert_null(text_file_load(fileno(f), 1, &len, why));
    assert_non_null(strstr(why, "directory"));
    fclose(f);
}

/* The mark may come in pieces, and be all there is. */
TEST(a_pipe_brings_it_byte_by_byte)
{
    static const char bytes[] = "\xef\xbb\xbfok";
    for (size_t most = 0; most < sizeof(bytes); most++) {
        int fd[2];
        char why[TEXT_FILE_WHY];
        size_t len;
        assert_int_equal(pipe(fd), 0);
        pid_t child = fork();
        if (child == 0) {
            for (size_t i = 0; i < most; i++) {
                if (write(fd[1], bytes + i, 1) != 1)
                    _exit(1);
                usleep(2000);
            }
            _exit(0);
        }
        close(fd[1]);
        char *text = text_file_load(fd[0], 100, &len, why);
        close(fd[0]);
        assert_non_null(text);
        assert_int_equal(len, most < 3 ? most : most - 3);
        assert_memory_equal(text, bytes + (most < 3 ? 0 : 3), len);
        free(text);
    }
}

static int file_make(void **state)
{
    (void)state;
    int fd = mkstemp(path);
    return fd < 0 ? -1 : close(fd);
}

static int file_remove(void **state)
{
    (void)state;
    return unlink(path);
}

TEST_MAIN(.up = file_make, .down = file_remove)
