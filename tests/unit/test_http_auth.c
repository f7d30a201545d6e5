/* SPDX-License-Identifier: MIT */
/* Files of users and tokens, sessions, rates, cookies. */
#define _GNU_SOURCE /* setresuid */
#include <grp.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../test.h"
#include "auth/auth.h"
#include "auth/rate.h"
#include "auth/secret.h"
#include "auth/session.h"
#include "server/proxy.h"

static char path[] = "/tmp/stint-auth.XXXXXX";

static void write_file(const char *text, mode_t mode)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    fputs(text, f);
    fclose(f);
    assert_int_equal(chmod(path, mode), 0);
}

/* ---- Files --------------------------------------------------------------- */

TEST(good_lines_are_read)
{
    struct auth a = {0};
    struct stint_err err = {0};
    write_file("# people\n\nann:$6$salt$hash:admin\r\n"
               "bob@example.org:$y$j9T$x$y:read\n",
               0600);
    assert_int_equal(auth_load(&a, path, NULL, &err), 0);
    assert_int_equal(a.n_users, 2);
    assert_int_equal(auth_user(&a, "ann")->role, ROLE_ADMIN);
    assert_string_equal(auth_user(&a, "bob@example.org")->secret, "$y$j9T$x$y");
    assert_null(auth_user(&a, "an"));
    write_file("0123456789abcdefghij read\n"
               "  0123456789abcdefghik\tqueue prometheus\n",
               0400);
    assert_int_equal(auth_load(&a, NULL, path, &err), 0);
    assert_int_equal(a.n_users, 0);
    assert_int_equal(auth_token(&a, "0123456789abcdefghij")->role, ROLE_READ);
    assert_string_equal(auth_token(&a, "0123456789abcdefghik")->name,
                        "prometheus");
    assert_null(auth_token(&a, "0123456789abcdefghi"));
    assert_null(auth_token(&a, "0123456789abcdefghij0123456789abcdefghij"));
    assert_null(auth_token(&a, ""));
    auth_close(&a);
    assert_int_equal(a.n_users + a.n_tokens, 0);
}

TEST(bad_files_are_refused_as_a_whole)
{
    static const struct {
        int is_users;
        mode_t mode;
        const char *text, *why;
    } rows[] = {
        {1, 0600, "ann:$6$s$h:admin\nbob:$6$s$h\n", "line 2: must be NAME"},
        {1, 0600, "ann:secret:admin\n", "line 1: the hash must be"},
        {1, 0600, "ann:$apr1$x$y:admin\n", "the hash must be"},
        {1, 0600, "ann:$1$x$y:admin\n", "the hash must be"},
        {1, 0600, "ann:$6$s$h:root\n", "the role must be"},
        {1, 0600, ":$6$s$h:admin\n", "the name must be"},
        {1, 0600, "a b:$6$s$h:admin\n", "the name must be"},
        {1, 0600, "ann:$6$s$h:admin\nann:$6$s$i:read\n", "line 2: that stands"},
        {1, 0600, "# nobody\n", "nobody is in it"},
        {1, 0600, "", "nobody is in it"},
        {1, 0660, "ann:$6$s$h:admin\n", "chmod 600"},
        {1, 0650, "ann:$6$s$h:admin\n", "chmod 600"},
        {1, 0641, "ann:$6$s$h:admin\n", "chmod 600"},
        {1, 0604, "ann:$6$s$h:admin\n", "chmod 600"},
        {1, 0602, "ann:$6$s$h:admin\n", "chmod 600"},
        {0, 0600, "0123456789abcdefghij\n", "must be TOKEN ROLE"},
        {0, 0600, "0123456789abcdefghi read\n", "the token must be"},
        {0, 0600, "0123456789abcdefgh!j read\n", "the token must be"},
        {0, 0600, "0123456789abcdefghij all\n", "the role must be"},
        {0, 0600, "0123456789abcdefghij read a b\n", "must be TOKEN ROLE"},
        {0, 0600, "0123456789abcdefghij read\n0123456789abcdefghij admin\n",
         "line 2: that stands"},
        {0, 0644, "0123456789abcdefghij read\n", "chmod 600"},
    };
    struct auth a = {0};
    struct stint_err err = {0};
    write_file("0123456789abcdefghij read\n", 0600);
    assert_int_equal(auth_load(&a, NULL, path, &err), 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        err = (struct stint_err){0};
        write_file(rows[i].text, rows[i].mode);
        assert_int_equal(auth_load(&a, rows[i].is_users ? path : NULL,
                                   rows[i].is_users ? NULL : path, &err),
                         -1);
        assert_int_equal(err.code, STINT_INVALID);
        if (strstr(err.text, rows[i].why) == NULL)
            fail_msg("row %zu: %s", i, err.text);
        assert_int_equal(a.n_tokens, 1); /* what was there goes on */
    }
    err = (struct stint_err){0};
    assert_int_equal(auth_load(&a, "/nowhere/at/all", NULL, &err), -1);
    assert_int_equal(auth_load(&a, "/tmp", NULL, &err), -1);
    auth_close(&a);
}

/* The process of a container, as Kubernetes starts it: 65534, with a group more. */
static int child_reads(gid_t group)
{
    char why[TEXT_FILE_WHY];
    pid_t child = fork();
    if (child == 0) {
        if (setgroups(1, &group) < 0 || setresgid(65534, 65534, 65534) < 0 ||
            setresuid(65534, 65534, 65534) < 0)
            _exit(2);
        char *text = secret_read(path, 100, why);
        int fits = text != NULL && strcmp(text, "s\n") == 0;
        _exit(fits ? 0 : strstr(why, "chmod 600") != NULL ? 1 : 3);
    }
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

TEST(what_is_roots_may_be_read_by_a_group_of_ours)
{
    char why[TEXT_FILE_WHY];
    write_file("s\n", 0640);
    if (geteuid() != 0) { /* ours: only root shares so */
        assert_null(secret_read(path, 100, why));
        assert_non_null(strstr(why, "chmod 600"));
        return;
    }
    assert_int_equal(chown(path, 0, 54321), 0);
    assert_int_equal(child_reads(54321), 0);
    assert_int_equal(chmod(path, 0440), 0);
    assert_int_equal(child_reads(54321), 0);
    for (int i = 0; i < 3; i++) { /* changed by it, read by all, run */
        static const mode_t modes[] = {0660, 0444, 0450};
        assert_int_equal(chmod(path, modes[i]), 0);
        assert_int_equal(child_reads(54321), 1);
    }
    /* Of a group that is not ours. */
    assert_int_equal(chmod(path, 0640), 0);
    assert_null(secret_read(path, 100, why));
    assert_int_equal(chown(path, 0, 65534), 0);
    assert_int_equal(child_reads(54321), 0); /* the first one counts, too */
    assert_int_equal(chown(path, 12345, 54321), 0);
    assert_int_equal(child_reads(54321), 3); /* somebody else's */
    assert_int_equal(chown(path, 0, 0), 0);
}

/* ---- Headers ------------------------------------------------------------- */

TEST(cookies_are_found_once)
{
    char v[8];
    assert_true(auth_cookie("s=abc", "s", v, sizeof(v)));
    assert_string_equal(v, "abc");
    assert_true(auth_cookie("x=1;s=abc ;", "x", v, sizeof(v)));
    assert_true(auth_cookie("xs=1; s=2", "s", v, sizeof(v)));
    assert_string_equal(v, "2");
    assert_false(auth_cookie("s=a; s=b", "s", v, sizeof(v)));
    assert_false(auth_cookie("s=abcdefgh", "s", v, sizeof(v)));
    assert_false(auth_cookie("s=", "s", v, sizeof(v)));
    assert_false(auth_cookie("s", "s", v, sizeof(v)));
    assert_false(auth_cookie("", "s", v, sizeof(v)));
    assert_false(auth_cookie("; ;;", "s", v, sizeof(v)));
}

TEST(bearers_are_strict)
{
    assert_string_equal(auth_bearer("Bearer abc"), "abc");
    assert_string_equal(auth_bearer("bearer   a.b=="), "a.b==");
    assert_null(auth_bearer("Bearer"));
    assert_null(auth_bearer("Bearer "));
    assert_null(auth_bearer("Bearer a b"));
    assert_null(auth_bearer("Bearer a\"b"));
    assert_null(auth_bearer("Digest abc"));
    assert_null(auth_bearer(""));
}

TEST(secrets_are_compared)
{
    assert_true(secret_is("abc", "abc"));
    assert_false(secret_is("abd", "abc"));
    assert_false(secret_is("abcabc", "abc"));
    assert_false(secret_is("ab", "abc"));
    assert_false(secret_is("", "abc"));
    assert_false(secret_is("", ""));
    assert_false(secret_is("a", ""));
}

/* ---- Sessions ------------------------------------------------------------ */

TEST(cookies_are_signed_and_follow_their_users)
{
    struct auth_row ann = {"ann.b", "$6$a", ROLE_ADMIN};
    struct auth a = {&ann, NULL, 1, 0};
    struct session made, s;
    assert_int_equal(session_make(&made, &ann, 1, 0), 0);
    assert_non_null(session_read(&s, &a, made.cookie, SESSION_BRIEF_MS - 1));
    assert_true(s.is_brief);
    assert_null(session_read(&s, &a, made.cookie, SESSION_BRIEF_MS));
    assert_int_equal(session_make(&made, &ann, 0, 0), 0);
    assert_false(made.is_brief);
    assert_ptr_equal(session_read(&s, &a, made.cookie, SESSION_TOTAL_MS - 1),
                     &ann);
    assert_null(strstr(made.cookie, made.name));
    assert_null(session_read(&s, &a, made.cookie, SESSION_TOTAL_MS));
    for (char *p = made.cookie; *p; p++) {
        *p ^= 1;
        assert_null(session_read(&s, &a, made.cookie, 1));
        *p ^= 1;
    }
    assert_null(session_read(&s, &(struct auth){0}, made.cookie, 1));
    ann.secret[3] = 'b';
    assert_null(session_read(&s, &a, made.cookie, 1));
}

TEST(the_client_is_the_last_hop_that_is_not_trusted)
{
    const struct config_words trusted = {{"10.0.0.0/9", "fd00::/8"}, 2};
    static const char *const rows[][3] = {
        {"10.128.0.1", "192.0.2.1", "10.128.0.1"},
        {"10.127.0.1", "192.0.2.9, 192.0.2.1,fd00::1", "192.0.2.1"},
        {"::ffff:10.0.0.1", "192.0.2.1:80", "192.0.2.1"},
        {"fd00::1", "[2001:db8::1]:80", "2001:db8::1"},
        {"10.0.0.1", "192.0.2.1, unknown", "10.0.0.1"},
        {"10.0.0.1", "10.0.0.2", "10.0.0.2"},
        {"10.0.0.1", "", "10.0.0.1"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char address[PROXY_ADDRESS_LEN + 1];
        snprintf(address, sizeof(address), "%s", rows[i][0]);
        proxy_client(&trusted, rows[i][1], address);
        assert_string_equal(address, rows[i][2]);
    }
}

/* ---- Rates --------------------------------------------------------------- */

TEST(rates_are_by_address)
{
    struct rate *r = calloc(1, sizeof(*r));
    rate_init(r, 2, 3, 7);
    for (int i = 0; i < 3; i++)
        assert_true(rate_take(r, "10.0.0.1", 1000));
    assert_false(rate_take(r, "10.0.0.1", 1000));
    assert_true(rate_take(r, "10.0.0.2", 1000));
    assert_true(rate_take(r, "10.0.0.1", 1500)); /* half a second: one */
    assert_false(rate_take(r, "10.0.0.1", 1500));
    for (int i = 0; i < 3; i++) /* never more than the burst */
        assert_true(rate_take(r, "10.0.0.1", 1000000));
    assert_false(rate_take(r, "10.0.0.1", 1000000));
    /* One network of IPv6 is one client. */
    for (int i = 0; i < 3; i++)
        assert_true(rate_take(r, "2001:db8::1", 1000));
    assert_false(rate_take(r, "2001:db8::ffff", 1000));
    assert_true(rate_take(r, "2001:db8:0:1::1", 1000));
    /* No end of addresses takes no end of memory. */
    for (int i = 0; i < 100000; i++) {
        char text[40];
        snprintf(text, sizeof(text), "10.%d.%d.%d", i >> 16, i >> 8 & 255,
                 i & 255);
        assert_true(rate_take(r, text, 2000000));
    }
    rate_init(r, 0, 0, 7); /* no limit */
    for (int i = 0; i < 1000; i++)
        assert_true(rate_take(r, "10.0.0.1", 1000));
    free(r);
    assert_true(rate_is_loopback("127.0.0.1"));
    assert_true(rate_is_loopback("::1"));
    assert_true(rate_is_loopback("::ffff:127.0.0.1"));
    assert_false(rate_is_loopback("10.127.0.1"));
    assert_false(rate_is_loopback("::10"));
}

static int set_up(void **state)
{
    (void)state;
    int fd = mkstemp(path);
    return fd < 0 || close(fd);
}

static int tear_down(void **state)
{
    (void)state;
    return unlink(path);
}

TEST_MAIN(.up = set_up, .down = tear_down)
