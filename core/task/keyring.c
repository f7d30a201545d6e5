/* SPDX-License-Identifier: MIT */
#include "keyring.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "text/text_file.h"

#define FILE_BYTES_MAX 4096

const char *keyring_path(void)
{
    return getenv("STINT_KEY_FILE");
}

int64_t key_id_read(const char *text, char end)
{
    size_t n = strspn(text, "0123456789");
    return n > 0 && n <= KEY_ID_DIGITS && text[0] != '0' && text[n] == end
               ? strtoll(text, NULL, 10)
               : 0;
}

const struct key *keyring_find(const struct keyring *k, int64_t id)
{
    for (size_t i = 0; i < k->n; i++)
        if (k->at[i].id == id)
            return &k->at[i];
    return NULL;
}

/* Reads the rest of a line. -1: it is no secret. */
static int secret_read(unsigned char to[static KEY_BYTES], const char *hex)
{
    size_t len = strspn(hex, "0123456789abcdefABCDEF");
    if (len != 2 * (size_t)KEY_BYTES || strcspn(hex, "\r\n") != len)
        return -1;
    for (size_t i = 0; i < KEY_BYTES; i++)
        to[i] = (unsigned char)(OPENSSL_hexchar2int(hex[2 * i]) * 16 +
                                OPENSSL_hexchar2int(hex[2 * i + 1]));
    return 0;
}

const char *keyring_parse(struct keyring *k, const char *text)
{
    int has_unique = 0;
    *k = (struct keyring){0};
    for (text += strspn(text, "\r\n"); *text; text += strspn(text, "\r\n")) {
        int is_unique = strncmp(text, "unique ", 7) == 0;
        int64_t id = key_id_read(text, ' ');
        if (id != 0 && k->n == KEYRING_MAX)
            return "has too many keys";
        if ((!is_unique && id == 0) ||
            secret_read(is_unique ? k->unique : k->at[k->n].secret,
                        strchr(text, ' ') + 1))
            return "was not written by the command stint key";
        if (is_unique ? has_unique : keyring_find(k, id) != NULL)
            return "has a key twice";
        has_unique |= is_unique;
        if (!is_unique)
            k->at[k->n++].id = id;
        text += strcspn(text, "\r\n");
    }
    return has_unique && k->n > 0 ? NULL
                                  : "was not written by the command stint key";
}

int keyring_load(struct keyring *k, const char *path,
                 char why[static KEYRING_WHY])
{
    char unread[TEXT_FILE_WHY];
    size_t len = 0;
    *k = (struct keyring){0};
    if (path == NULL)
        return 0;
    if (*path == '\0') {
        snprintf(why, KEYRING_WHY,
                 "STINT_KEY_FILE is empty: name a key file, or unset it");
        errno = 0;
        return -1;
    }
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        snprintf(unread, sizeof(unread), "cannot be read: %s", strerror(errno));
    char *text =
        fd < 0 ? NULL : text_file_load(fd, FILE_BYTES_MAX, &len, unread);
    int is_nomem = text == NULL && errno == ENOMEM;
    const char *fault = text != NULL ? keyring_parse(k, text) : unread;
    if (fd >= 0)
        close(fd);
    if (text != NULL)
        explicit_bzero(text, len);
    free(text);
    if (fault == NULL)
        return 0;
    keyring_close(k);
    snprintf(why, KEYRING_WHY, "the key file %.100s %.70s", path, fault);
    errno = is_nomem ? ENOMEM : 0;
    return -1;
}

void keyring_close(struct keyring *k)
{
    explicit_bzero(k, sizeof(*k));
}
