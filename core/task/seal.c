/* SPDX-License-Identifier: MIT */
#include "seal.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "text/json_text.h"

enum { SALT = 16, TAG = 16, MAC = 32 }; /* bytes */
enum fault { FAULT_NONE, FAULT_NOMEM, FAULT_DAMAGED };

/* The salt, the body and the tag, one behind the other. */
struct box {
    unsigned char *at; /* owned */
    size_t body_len;
};

static int mac_make(unsigned char to[static MAC], const unsigned char *secret,
                    const void *data, size_t len)
{
    return HMAC(EVP_sha256(), secret, KEY_BYTES, data, len, to, NULL) ? 0 : -1;
}

/* Encrypts or decrypts the body in place, and writes or checks the tag. */
static enum fault box_cipher(struct box *b, const struct key *key,
                             const char *context, int encrypts)
{
    static const unsigned char nonce[12] = {0}; /* no AES key is used twice */
    unsigned char label[4 + SALT] = "key ", aes[MAC];
    unsigned char *body = b->at + SALT, *tag = body + b->body_len;
    int n;
    memcpy(label + 4, b->at, SALT);
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    int is_ready =
        c != NULL && mac_make(aes, key->secret, label, sizeof(label)) == 0 &&
        EVP_CipherInit_ex(c, EVP_aes_256_gcm(), NULL, aes, nonce, encrypts) &&
        EVP_CipherUpdate(c, NULL, &n, (const unsigned char *)context,
                         (int)strlen(context)) &&
        EVP_CipherUpdate(c, body, &n, body, (int)b->body_len) &&
        (encrypts || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, TAG, tag));
    int is_whole =
        is_ready && EVP_CipherFinal_ex(c, tag, &n) > 0 &&
        (!encrypts || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, TAG, tag));
    EVP_CIPHER_CTX_free(c);
    explicit_bzero(aes, sizeof(aes));
    return is_whole ? FAULT_NONE : is_ready ? FAULT_DAMAGED : FAULT_NOMEM;
}

/* ---- Sealing ------------------------------------------------------------- */

/* The body is the JSON, or its zstd frame if that is smaller. */
static int box_fill(struct box *b, const char *json)
{
    size_t len = strlen(json), cap = ZSTD_compressBound(len);
    b->at = malloc(SALT + cap + TAG);
    if (b->at == NULL)
        return -1;
    size_t n = len > SEAL_PLAIN_BYTES ? ZSTD_compress(b->at + SALT, cap, json,
                                                      len, ZSTD_CLEVEL_DEFAULT)
                                      : len;
    if (ZSTD_isError(n))
        return -1;
    b->body_len = n < len ? n : len;
    if (n >= len)
        memcpy(b->at + SALT, json, b->body_len);
    return 0;
}

static int box_salt(struct box *b, const struct key *key, const char *context,
                    const char *id)
{
    unsigned char mac[MAC];
    size_t cap = sizeof("salt   ") + strlen(context) + strlen(id);
    char *all = malloc(cap + b->body_len);
    if (all == NULL)
        return -1;
    size_t n = (size_t)snprintf(all, cap, "salt %s %s ", context, id);
    memcpy(all + n, b->at + SALT, b->body_len);
    int rc = mac_make(mac, key->secret, all, n + b->body_len);
    free(all);
    if (rc == 0)
        memcpy(b->at, mac, SALT);
    return rc;
}

static json_t *box_write(const struct box *b, const struct key *key)
{
    size_t len = SALT + b->body_len + TAG, cap = 24 + (len + 2) / 3 * 4;
    char *text = malloc(cap);
    if (text == NULL)
        return NULL;
    int n = snprintf(text, cap, "%" PRId64 ".", key->id);
    EVP_EncodeBlock((unsigned char *)text + n, b->at, (int)len);
    json_t *o = json_pack("{s:s}", "sealed", text);
    free(text);
    return o;
}

json_t *seal_make(const struct keyring *k, const char *context, const char *id,
                  const char *json)
{
    struct box b = {0};
    json_t *o = NULL;
    if (box_fill(&b, json) == 0 && box_salt(&b, k->at, context, id) == 0 &&
        box_cipher(&b, k->at, context, 1) == FAULT_NONE)
        o = box_write(&b, k->at);
    free(b.at);
    return o;
}

/* ---- Opening ------------------------------------------------------------- */

static enum fault box_read(struct box *b, const char *base64)
{
    size_t len = strlen(base64);
    if (len < 4 || len / 2 > SEAL_BYTES_MAX)
        return FAULT_DAMAGED;
    b->at = malloc(len);
    if (b->at == NULL)
        return FAULT_NOMEM;
    int n = EVP_DecodeBlock(b->at, (const unsigned char *)base64, (int)len) -
            (base64[len - 1] == '=') - (base64[len - 2] == '=');
    if (n <= SALT + TAG)
        return FAULT_DAMAGED;
    b->body_len = (size_t)n - SALT - TAG;
    return FAULT_NONE;
}

static enum fault members_add(json_t *o, const char *json, size_t len)
{
    if (*json == SEAL_PIECE_PREFIX)
        return json_object_set_new(o, "piece",
                                   json_stringn_nocheck(json + 1, len - 1))
                   ? FAULT_NOMEM
                   : FAULT_NONE;
    json_t *members = json_read(json, len, 0, NULL);
    enum fault fault = FAULT_NONE;
    if (!json_is_object(members))
        fault = !members && errno == ENOMEM ? FAULT_NOMEM : FAULT_DAMAGED;
    else if (json_object_update(o, members))
        fault = FAULT_NOMEM;
    json_decref(members);
    return fault;
}

static enum fault body_read(const struct box *b, json_t *o)
{
    const char *body = (const char *)b->at + SALT;
    if (*body == '{' || *body == SEAL_PIECE_PREFIX)
        return members_add(o, body, b->body_len);
    unsigned long long len = ZSTD_getFrameContentSize(body, b->body_len);
    if (len == 0 || len > SEAL_BYTES_MAX) /* also: no frame, no size */
        return FAULT_DAMAGED;
    char *json = malloc((size_t)len);
    ZSTD_DCtx *z = ZSTD_createDCtx();
    enum fault fault = FAULT_NOMEM;
    if (json != NULL && z != NULL) {
        size_t n = ZSTD_decompressDCtx(z, json, (size_t)len, body, b->body_len);
        fault = n == len ? members_add(o, json, n) : FAULT_DAMAGED;
    }
    ZSTD_freeDCtx(z);
    free(json);
    return fault;
}

static int sealed_open(const struct keyring *k, const char *context, json_t *o,
                       char why[static KEYRING_WHY])
{
    const char *text = json_string_value(json_object_get(o, "sealed"));
    int64_t id = text != NULL ? key_id_read(text, '.') : 0;
    const struct key *key = keyring_find(k, id);
    struct box b = {0};
    enum fault fault =
        id != 0 && key ? box_read(&b, strchr(text, '.') + 1) : FAULT_DAMAGED;
    if (fault == FAULT_NONE)
        fault = box_cipher(&b, key, context, 0);
    if (fault == FAULT_NONE)
        fault = body_read(&b, o);
    free(b.at);
    if (fault == FAULT_NONE)
        return json_object_del(o, "sealed");
    if (fault == FAULT_NOMEM)
        snprintf(why, KEYRING_WHY, "out of memory");
    else if (id != 0 && key == NULL)
        snprintf(why, KEYRING_WHY,
                 "encrypted with key %" PRId64 ", which STINT_KEY_FILE lacks",
                 id);
    else
        snprintf(why, KEYRING_WHY,
                 "encrypted, but damaged or the key is wrong");
    errno = fault == FAULT_NOMEM ? ENOMEM : 0;
    return -1;
}

/* Returns the rest of a reference, or NULL if o is something else. */
static json_t *rest_of(const json_t *o)
{
    const char *text = json_string_value(json_object_get(o, "sealed"));
    json_t *rest = json_object_get(o, "rest");
    return text != NULL && json_is_object(rest) &&
                   key_id_read(text, '.') == SEAL_REFERENCE_KEY
               ? rest
               : NULL;
}

/* Returns -1 without memory. */
static int reference_open(json_t *o)
{
    json_t *rest = json_incref(rest_of(o));
    if (rest == NULL)
        return 0;
    json_object_del(o, "sealed");
    json_object_del(o, "rest");
    int rc = json_object_update(o, rest);
    json_decref(rest);
    return rc;
}

int64_t seal_lacked_key(const struct keyring *k, const json_t *o)
{
    o = rest_of(o) != NULL ? rest_of(o) : o;
    const char *text = json_string_value(json_object_get(o, "sealed"));
    int64_t id = text != NULL ? key_id_read(text, '.') : 0;
    return id != 0 && keyring_find(k, id) == NULL ? id : 0;
}

int seal_open(const struct keyring *k, const char *context, json_t *o,
              char why[static KEYRING_WHY])
{
    struct keyring own;
    if (reference_open(o) < 0) {
        snprintf(why, KEYRING_WHY, "out of memory");
        errno = ENOMEM;
        return -1;
    }
    if (json_object_get(o, "sealed") == NULL)
        return 0;
    if (k != NULL)
        return sealed_open(k, context, o, why);
    if (keyring_load(&own, keyring_path(), why))
        return -1;
    int rc = sealed_open(&own, context, o, why);
    keyring_close(&own);
    return rc;
}
