/* SPDX-License-Identifier: MIT */
#include "system_trust.h"

#include <dirent.h>
#include <stdlib.h>
#include <unistd.h>

static const char *const files[] = {
    "/etc/ssl/certs/ca-certificates.crt", /* Debian, Ubuntu, Arch, Alpine */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* Amazon Linux */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem"};

static bool has_entries(const char *folder)
{
    DIR *dir = opendir(folder);
    if (dir == NULL)
        /* OpenSSL needs no right to list the directory. */
        return access(folder, X_OK) == 0;
    const struct dirent *entry;
    do
        entry = readdir(dir);
    while (entry != NULL && entry->d_name[0] == '.');
    bool has = entry != NULL;
    closedir(dir);
    return has;
}

static bool openssl_finds_them(void)
{
    return getenv(X509_get_default_cert_file_env()) ||
           getenv(X509_get_default_cert_dir_env()) ||
           access(X509_get_default_cert_file(), R_OK) == 0 ||
           has_entries(X509_get_default_cert_dir());
}

/* Returns NULL if there is none. */
static const char *file_find(void)
{
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (access(files[i], R_OK) == 0)
            return files[i];
    return NULL;
}

int system_trust_load(SSL_CTX *ctx)
{
    if (SSL_CTX_set_default_verify_paths(ctx) != 1)
        return -1;
    const char *file = openssl_finds_them() ? NULL : file_find();
    return !file || SSL_CTX_load_verify_locations(ctx, file, NULL) ? 0 : -1;
}

bool system_trust_is_missing(void)
{
    return !openssl_finds_them() && file_find() == NULL;
}
