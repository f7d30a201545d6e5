/* SPDX-License-Identifier: MIT */
/* A pinned fingerprint decides alone. Otherwise tls_verify says how much is
 * checked: the chain and the name, the chain only, or nothing. */
#include "tls_trust.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "err.h"
#include "system_trust.h"

/* OpenSSL's first complaint since the queue was cleared. */
static const char *tls_complaint(void)
{
    unsigned long code = ERR_peek_error();
    const char *text = code != 0 ? ERR_reason_error_string(code) : NULL;
    return text != NULL ? text : "no reason given";
}

/* ---- The server's certificate -------------------------------------------- */

static int is_address(const char *host)
{
    unsigned char address[16];
    return inet_pton(AF_INET, host, address) == 1 ||
           inet_pton(AF_INET6, host, address) == 1;
}

/* Returns the name that we tell the server and look for in its certificate.
 * Clusters and sentinels often announce addresses, while the certificates have
 * the name of the URL's first host. */
static const char *name_wanted(const struct conf *conf)
{
    if (*conf->tls_name)
        return conf->tls_name;
    return is_address(conf->host) && *conf->nodes[0].host &&
                   !is_address(conf->nodes[0].host)
               ? conf->nodes[0].host
               : conf->host;
}

static int certificate_has(X509 *certificate, const char *name)
{
    return (is_address(name)
                ? X509_check_ip_asc(certificate, name, 0)
                : X509_check_host(certificate, name, 0,
                                  X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                                  NULL)) == 1;
}

static int name_fits(const struct conf *conf, X509 *certificate)
{
    return certificate_has(certificate, name_wanted(conf)) ||
           (!*conf->tls_name && certificate_has(certificate, conf->host));
}

static int pin_fits(struct tls_trust *trust, const X509 *certificate)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    if (X509_digest(certificate, EVP_sha256(), digest, &n) != 1 ||
        2 * n != CONF_FINGERPRINT_LEN)
        return 0;
    for (size_t i = 0; i < n; i++)
        snprintf(trust->seen + 2 * i, 3, "%02x", digest[i]);
    /* Commas separate the pins, so this can only match a whole one. */
    return strstr(trust->conf->tls_fingerprint, trust->seen) != NULL;
}

static int verify_refuse(X509_STORE_CTX *store, int why)
{
    X509_STORE_CTX_set_error(store, why);
    return 0;
}

/* Takes the place of OpenSSL's own check. Returns 1 to accept the server. */
static int verify_server(X509_STORE_CTX *store, void *arg)
{
    struct tls_trust *trust = arg;
    const struct conf *conf = trust->conf;
    X509 *certificate = X509_STORE_CTX_get0_cert(store);

    if (*conf->tls_fingerprint)
        return pin_fits(trust, certificate) ||
               verify_refuse(store, X509_V_ERR_APPLICATION_VERIFICATION);
    if (conf_verifies(conf) == CONF_VERIFY_NONE)
        return 1;
    if (X509_verify_cert(store) != 1)
        return 0;
    return conf_verifies(conf) == CONF_VERIFY_CA ||
           name_fits(conf, certificate) ||
           verify_refuse(store, X509_V_ERR_HOSTNAME_MISMATCH);
}

int tls_trust_refusal(const struct tls_trust *trust, const SSL *ssl,
                      struct stint_err *err)
{
    const char *shown = trust->conf->shown;
    long verdict = SSL_get_verify_result(ssl);

    switch (verdict) {
    case X509_V_OK: return 0;
    case X509_V_ERR_HOSTNAME_MISMATCH:
        return err_set(err, STINT_AUTH,
                       "the certificate of Redis at %.60s is for another name "
                       "than %.60s",
                       shown, name_wanted(trust->conf));
    case X509_V_ERR_APPLICATION_VERIFICATION:
        return err_set(err, STINT_AUTH,
                       "the certificate of Redis at %.60s has another "
                       "fingerprint than tls_fingerprint: %s",
                       shown, trust->seen);
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        if (*trust->conf->tls_ca == '\0' && system_trust_is_missing())
            return err_set(err, STINT_AUTH,
                           "the certificate of Redis at %.60s is refused: this "
                           "host trusts none; install ca-certificates, or set "
                           "tls_ca in the URL",
                           shown);
        return err_set(err, STINT_AUTH,
                       "the certificate of Redis at %.60s is refused: %.50s; "
                       "trust it by tls_ca or tls_fingerprint in the URL",
                       shown, X509_verify_cert_error_string(verdict));
    default:
        return err_set(err, STINT_AUTH,
                       "the certificate of Redis at %.60s is refused: %.70s",
                       shown, X509_verify_cert_error_string(verdict));
    }
}

/* ---- The context --------------------------------------------------------- */

static int context_trust(SSL_CTX *ctx, const struct conf *conf,
                         struct stint_err *err)
{
    struct stat st;
    if (*conf->tls_fingerprint || conf_verifies(conf) == CONF_VERIFY_NONE)
        return 0;
    if (*conf->tls_ca == '\0')
        return system_trust_load(ctx) == 0
                   ? 0
                   : err_set(err, STINT_INVALID,
                             "the system's certificates "
                             "cannot be read: %s",
                             tls_complaint());
    if (stat(conf->tls_ca, &st) < 0)
        return err_set(err, STINT_INVALID, "tls_ca %.100s: %s", conf->tls_ca,
                       strerror(errno));
    int is_dir = S_ISDIR(st.st_mode);
    if (SSL_CTX_load_verify_locations(ctx, is_dir ? NULL : conf->tls_ca,
                                      is_dir ? conf->tls_ca : NULL) != 1)
        return err_set(err, STINT_INVALID, "tls_ca %.100s: %s", conf->tls_ca,
                       tls_complaint());
    return 0;
}

static int context_identify(SSL_CTX *ctx, const struct conf *conf,
                            struct stint_err *err)
{
    if (*conf->tls_cert == '\0')
        return 0;
    if (SSL_CTX_use_certificate_chain_file(ctx, conf->tls_cert) != 1)
        return err_set(err, STINT_INVALID, "tls_cert %.100s: %s",
                       conf->tls_cert, tls_complaint());
    if (SSL_CTX_use_PrivateKey_file(ctx, conf->tls_key, SSL_FILETYPE_PEM) != 1)
        return err_set(err, STINT_INVALID, "tls_key %.100s: %s", conf->tls_key,
                       tls_complaint());
    if (SSL_CTX_check_private_key(ctx) != 1)
        return err_set(err, STINT_INVALID,
                       "tls_key %.60s is not the key of "
                       "tls_cert %.60s",
                       conf->tls_key, conf->tls_cert);
    return 0;
}

/* Refuses to give a passphrase, because there is nobody to ask for one. */
static int context_passphrase(char *buf, int size, int is_for_writing, void *u)
{
    (void)buf, (void)size, (void)is_for_writing, (void)u;
    return -1;
}

static int context_on_asked(SSL *ssl, X509 **cert, EVP_PKEY **key)
{
    struct tls_trust *t = SSL_get_app_data(ssl);
    (void)cert, (void)key;
    t->is_asked = 1;
    return 0; /* Go on without a certificate, which the server may accept. */
}

static SSL_CTX *context_new(struct tls_trust *trust, struct stint_err *err)
{
    const struct conf *conf = trust->conf;
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    if (ctx == NULL ||
        SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) != 1) {
        err_set(err, STINT_NOMEM, "TLS: %s", tls_complaint());
        SSL_CTX_free(ctx);
        return NULL;
    }
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_cert_verify_callback(ctx, verify_server, trust);
    SSL_CTX_set_client_cert_cb(ctx, context_on_asked);
    SSL_CTX_set_default_passwd_cb(ctx, context_passphrase);
    if (context_trust(ctx, conf, err) < 0 ||
        context_identify(ctx, conf, err) < 0) {
        SSL_CTX_free(ctx);
        return NULL;
    }
    return ctx;
}

SSL *tls_trust_open(struct tls_trust *trust, struct stint_err *err)
{
    char name[sizeof(trust->conf->host)];
    SSL_CTX *ctx = context_new(trust, err);
    if (ctx == NULL)
        return NULL;
    SSL *ssl = SSL_new(ctx);
    SSL_CTX_free(ctx); /* the SSL object keeps it */
    snprintf(name, sizeof(name), "%s", name_wanted(trust->conf));
    if (ssl == NULL || SSL_set_app_data(ssl, trust) != 1 ||
        (!is_address(name) && SSL_set_tlsext_host_name(ssl, name) != 1)) {
        err_set(err, STINT_NOMEM, "TLS: %s", tls_complaint());
        SSL_free(ssl);
        return NULL;
    }
    return ssl;
}
