/* SPDX-License-Identifier: MIT */
#include "system_trust.h"

#include <stdlib.h>
#include <unistd.h>

static const char *const files[] = {
    "/etc/ssl/certs/ca-certificates.crt", /* Debian, Ubuntu, Arch, Alpine */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* Amazon Linux */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem"};

int system_trust_load(SSL_CTX *ctx)
{
    if (SSL_CTX_set_default_verify_paths(ctx) != 1)
        return -1;
    if (getenv(X509_get_default_cert_file_env()) ||
        getenv(X509_get_default_cert_dir_env()) ||
        access(X509_get_default_cert_file(), R_OK) == 0 ||
        access(X509_get_default_cert_dir(), X_OK) == 0)
        return 0;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (access(files[i], R_OK) == 0)
            return SSL_CTX_load_verify_locations(ctx, files[i], NULL) ? 0 : -1;
    return 0;
}
