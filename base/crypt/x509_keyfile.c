/* SPDX-License-Identifier: Apache-2.0 */
/* Reads external key and certificate files with OpenSSL's decoders. These fetch the ciphers of old
 * PKCS#12 files from the default library context, so the legacy provider, if installed, is loaded
 * there while a file is read. For the CLI only: it must not run inside applications. */
#include "base/crypt/x509_keyfile.h"

#include <stdio.h>
#include <string.h>

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/provider.h>
#include <openssl/store.h>
#include <openssl/ui.h>
#include <openssl/x509.h>

#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
#include "base/limits.h"
#include "base/text.h"
#include "base/crypt/x509_keyparts.h"

#define SECURE_HEAP ((size_t)1 << 20)

/* -- memory ----------------------------------------------------------------------------- */

/* Precedes each allocation, and preserves malloc's alignment. */
struct guarded {
    size_t size, unused;
};

static void *guarded_malloc(size_t size, const char *file, int line)
{
    struct secret s = { 0 };
    struct guarded *g = NULL;
    (void)file, (void)line;
    if (size == 0 || size > SIZE_MAX - sizeof(*g) ||
        secret_alloc(&s, size + sizeof(*g)) != ERR_OK) {
        return NULL;
    }
    g = (void *)s.data;
    g->size = size;
    return g + 1;
}

static void guarded_free(void *at, const char *file, int line)
{
    (void)file, (void)line;
    if (at != NULL) {
        struct guarded *g = (struct guarded *)at - 1;
        struct secret s = { (uint8_t *)g, g->size + sizeof(*g) };
        secret_drop(&s);
    }
}

static void *guarded_realloc(void *at, size_t size, const char *file, int line)
{
    const size_t old = at == NULL ? 0 : ((struct guarded *)at - 1)->size;
    void *fresh = guarded_malloc(size, file, line);
    if (fresh != NULL && old > 0) {
        memcpy(fresh, at, old < size ? old : size);
    }
    if (fresh != NULL || size == 0) {
        guarded_free(at, file, line);
    }
    return fresh;
}

void x509_keyfile_guard(void)
{
    if (CRYPTO_set_mem_functions(guarded_malloc, guarded_realloc, guarded_free) != 1) {
        (void)CRYPTO_secure_malloc_init(SECURE_HEAP, 16);
    }
}

/* -- files that are not keys ----------------------------------------------------------- */

static bool has(struct bytes file, const char *word)
{
    return memmem(file.data, file.size, word, strlen(word)) != NULL;
}

/* Formats that users mistake for key files, and how to get a key from each. */
static const struct {
    const char *begins, *has, *why;
} others[] = {
    { NULL, "-----BEGIN CERTIFICATE REQUEST",
      "is a certificate request: have a CA issue a certificate for it" },
    { NULL, "-----BEGIN NEW CERTIFICATE REQUEST",
      "is a certificate request: have a CA issue a certificate for it" },
    { NULL, "-----BEGIN PGP", "is a PGP file: export its key in another format" },
    { NULL, "-----BEGIN PKCS7",
      "is PKCS#7: convert it with openssl pkcs7 -print_certs -in FILE -out NEW" },
    { NULL, "---- BEGIN SSH2",
      "is an SSH2 public key: convert it with ssh-keygen -i -f FILE, then with ssh-keygen -e -m "
      "PKCS8" },
    { "PuTTY-User-Key-File", NULL,
      "is a PuTTY key: convert it with puttygen FILE -O private-openssh -o NEW" },
    { "ssh-", NULL,
      "is an OpenSSH public key: convert it with ssh-keygen -e -m PKCS8 -f FILE > NEW" },
    { "ecdsa-sha2-", NULL,
      "is an OpenSSH public key: convert it with ssh-keygen -e -m PKCS8 -f FILE > NEW" },
    { "\xfe\xed\xfe\xed", NULL,
      "is a Java keystore: convert it with keytool -importkeystore -srckeystore FILE -destkeystore "
      "NEW.p12 -deststoretype PKCS12" },
    { NULL, "-----BEGIN", "is PEM, but contains no readable key or certificate" },
};

static const char *describe_unsupported(struct bytes file)
{
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        const char *begins = others[i].begins;
        if (begins != NULL
                ? file.size > strlen(begins) && memcmp(file.data, begins, strlen(begins)) == 0
                : has(file, others[i].has)) {
            return others[i].why;
        }
    }
    return "contains no key or certificate (supported formats: PEM, DER, PKCS#8, PKCS#12, OpenSSH)";
}

#define PQC_HINT "it requires OpenSSL 3.5 (Debian 13)"

/* Whether the first OID under NIST's arc 2.16.840.1.101.3.4 is post-quantum: a signature algorithm
 * numbered 17 (ML-DSA-44) or higher, or ML-KEM. */
static bool has_pqc_oid(struct bytes der)
{
    static const uint8_t arc[] = { 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04 };
    const uint8_t *at = memmem(der.data, der.size, arc, sizeof(arc));
    size_t left = 0;
    if (at != NULL) {
        left = der.size - (size_t)(at - der.data) - sizeof(arc);
    }
    return left >= 2 &&
           ((at[sizeof(arc)] == 3 && at[sizeof(arc) + 1] >= 17) || at[sizeof(arc)] == 4);
}

static bool is_pqc_file(struct bytes file)
{
    BIO_SCOPED *bio = BIO_new_mem_buf(file.data, (int)file.size);
    char *name = NULL, *header = NULL;
    unsigned char *data = NULL;
    long size = 0;
    bool found = file.data[0] == 0x30 && has_pqc_oid(file);
    while (!found && bio != NULL && PEM_read_bio(bio, &name, &header, &data, &size) == 1) {
        found = has_pqc_oid(bytes_of(data, (size_t)size));
        OPENSSL_free(name);
        OPENSSL_free(header);
        OPENSSL_clear_free(data, (size_t)size);
    }
    return found;
}

/* -- OpenSSL's readers ------------------------------------------------------------------------ */

struct password_prompt {
    keyfile_password_cb ask;
    void *arg;
    uint8_t password[LIMIT_PASSWORD + 1];
    size_t size;
    bool asked;
    enum err error;
};

/* Prompts once, however often OpenSSL asks for the password. */
static int on_password(char *out, int capacity, int writes, void *arg)
{
    struct password_prompt *a = arg;
    (void)writes;
    if (!a->asked) {
        a->asked = true;
        a->error = a->ask(a->arg, a->password, sizeof(a->password), &a->size);
    }
    if (a->error != ERR_OK || a->size > (size_t)capacity) {
        return -1;
    }
    memcpy(out, a->password, a->size);
    return (int)a->size;
}

/* Loads the default provider once and keeps it. It is not loaded automatically after another
 * provider was loaded by name. */
static bool keep_default_provider(void)
{
    static OSSL_PROVIDER *kept;
    if (kept == NULL) {
        kept = OSSL_PROVIDER_load(NULL, "default");
    }
    return kept != NULL;
}

struct reader {
    OSSL_PROVIDER *legacy;
    UI_METHOD *ui;
    BIO *bio;
    OSSL_STORE_CTX *store;
};

static void reader_close(struct reader *r)
{
    (void)OSSL_STORE_close(r->store);
    BIO_free(r->bio);
    UI_destroy_method(r->ui);
    if (r->legacy != NULL) {
        (void)OSSL_PROVIDER_unload(r->legacy);
    }
}
#define READER_SCOPED __attribute__((cleanup(reader_close))) struct reader

static enum err reader_open(struct reader *r, struct bytes file, struct password_prompt *a)
{
    if (!keep_default_provider()) {
        return ERR_CRYPTO;
    }
    r->legacy = OSSL_PROVIDER_load(NULL, "legacy");
    r->ui = UI_UTIL_wrap_read_pem_callback(on_password, 0);
    r->bio = BIO_new_mem_buf(file.data, (int)file.size);
    if (r->ui == NULL || r->bio == NULL) {
        return ERR_CRYPTO;
    }
    r->store = OSSL_STORE_attach(r->bio, "file", NULL, NULL, r->ui, a, NULL, NULL, NULL);
    REQUIRE(r->store != NULL, ERR_CRYPTO);
    return ERR_OK;
}

static enum err take_info(OSSL_STORE_INFO *info, struct keyfile *f)
{
    struct keyfile_item *item = &f->item[f->count];
    enum err e = ERR_OK;
    switch (OSSL_STORE_INFO_get_type(info)) {
        case OSSL_STORE_INFO_PKEY:
            e = keyparts_key(OSSL_STORE_INFO_get0_PKEY(info), true, item);
            break;
        case OSSL_STORE_INFO_PUBKEY:
            e = keyparts_key(OSSL_STORE_INFO_get0_PUBKEY(info), false, item);
            break;
        case OSSL_STORE_INFO_CERT:
            e = keyparts_certificate(OSSL_STORE_INFO_get0_CERT(info), item);
            break;
        default: return ERR_OK; /* ignore parameters and revocation lists */
    }
    f->count++; /* even if partly filled, so that it is freed */
    return e;
}

static enum err take_all(const struct reader *r, struct keyfile *f)
{
    enum err e = ERR_OK;
    while (e == ERR_OK && OSSL_STORE_eof(r->store) != 1) {
        OSSL_STORE_INFO *info = OSSL_STORE_load(r->store);
        if (info == NULL) {
            if (OSSL_STORE_error(r->store) == 1) {
                break;
            }
            continue;
        }
        if (f->count == KEYFILE_ITEMS) {
            e = ERR_TOO_LARGE;
        } else {
            e = take_info(info, f);
        }
        OSSL_STORE_INFO_free(info);
    }
    return e;
}

/* Whether OpenSSL's error queue reports an unavailable algorithm. Consumes the errors it reads. */
static bool needs_missing_cipher(void)
{
    for (unsigned long code = ERR_get_error(); code != 0; code = ERR_get_error()) {
        if (ERR_GET_REASON(code) == ERR_R_UNSUPPORTED ||
            ERR_GET_REASON(code) == ERR_R_FETCH_FAILED) {
            return true;
        }
    }
    return false;
}

static enum err explain(const struct reader *r,
                        const struct password_prompt *a,
                        struct bytes file,
                        struct keyfile *f)
{
    const char *why = describe_unsupported(file);
    enum err e = ERR_DATA_INVALID;
    if (a->asked && a->error != ERR_OK) {
        return a->error;
    }
    if (r->legacy == NULL && a->asked && needs_missing_cipher()) {
        why = "uses a cipher that this OpenSSL lacks: on a machine with the legacy provider, run "
              "openssl pkcs12 -legacy -in FILE -nodes | openssl pkcs12 -export -out NEW";
    } else if (a->asked) {
        why = "is encrypted, and the password is wrong";
        e = ERR_PIN_INCORRECT;
    }
    if (e == ERR_DATA_INVALID && is_pqc_file(file)) {
        why = "is an ML-KEM, ML-DSA or SLH-DSA key, which this machine's OpenSSL cannot "
              "read: " PQC_HINT;
    }
    (void)snprintf(f->why, sizeof(f->why), "%s", why);
    return e;
}

static enum err read_by_openssl(struct bytes file, struct password_prompt *a, struct keyfile *f)
{
    READER_SCOPED r = { 0 };
    TRY(reader_open(&r, file, a));
    const enum err e = take_all(&r, f);
    if (e == ERR_TOO_LARGE) {
        (void)snprintf(f->why, sizeof(f->why), "has more than %u keys and certificates",
                       KEYFILE_ITEMS);
    }
    if (e == ERR_DATA_INVALID && is_pqc_file(file)) {
        (void)snprintf(
            f->why, sizeof(f->why),
            "has a key without its seed, which is required: openssl genpkey includes it");
    }
    TRY(e);
    if (f->count == 0 || (a->asked && a->error != ERR_OK)) {
        return explain(&r, a, file, f);
    }
    return ERR_OK;
}

/* -- reading a file -------------------------------------------------------------------- */

/* Normalizes PEM into `text` and points *file at it. DER (a leading SEQUENCE) is left alone. */
static enum err clean_pem(struct bytes *file, struct buf *text)
{
    const char *why = "";
    if (file->data[0] != 0x30) {
        TRY(buf_append(text, *file, file->size));
        if (text_clean(text, 2 * file->size, &why) == ERR_OK &&
            has(buf_bytes(text), "-----BEGIN")) {
            *file = buf_bytes(text);
        }
    }
    return ERR_OK;
}

static void take_object(const OSSL_STORE_INFO *info, bool is_private, struct keyfile_objects *out)
{
    const int type = OSSL_STORE_INFO_get_type(info);
    if (out->key == NULL && type == (is_private ? OSSL_STORE_INFO_PKEY : OSSL_STORE_INFO_PUBKEY)) {
        if (is_private) {
            out->key = OSSL_STORE_INFO_get1_PKEY(info);
        } else {
            out->key = OSSL_STORE_INFO_get1_PUBKEY(info);
        }
    } else if (out->certificate == NULL && !is_private && type == OSSL_STORE_INFO_CERT) {
        out->certificate = OSSL_STORE_INFO_get1_CERT(info);
    }
}

enum err x509_keyfile_objects(struct bytes file,
                              bool is_private,
                              keyfile_password_cb ask,
                              void *arg,
                              struct keyfile_objects *out)
{
    BUF_SCOPED text = { 0 };
    struct password_prompt a = { .ask = ask, .arg = arg };
    READER_SCOPED r = { 0 };
    *out = (struct keyfile_objects){ NULL, NULL };
    REQUIRE(file.size != 0, ERR_DATA_INVALID);
    TRY(clean_pem(&file, &text));
    TRY(reader_open(&r, file, &a));
    while (OSSL_STORE_eof(r.store) != 1) {
        OSSL_STORE_INFO *info = OSSL_STORE_load(r.store);
        if (info != NULL) {
            take_object(info, is_private, out);
            OSSL_STORE_INFO_free(info);
        } else if (OSSL_STORE_error(r.store) == 1) {
            break;
        }
    }
    bytes_wipe(a.password, sizeof(a.password));
    if (out->key != NULL || out->certificate != NULL) {
        return ERR_OK;
    }
    REQUIRE(a.asked, ERR_DATA_INVALID);
    REQUIRE(a.error != ERR_OK, ERR_PIN_INCORRECT);
    return a.error;
}

enum err x509_keyfile_read(struct bytes file, keyfile_password_cb ask, void *arg, struct keyfile *f)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BUF_SCOPED text = { 0 };
    struct password_prompt a = { .ask = ask, .arg = arg };
    memset(f, 0, sizeof(*f));
    TRY(crypt_init());
    if (file.size == 0) {
        (void)snprintf(f->why, sizeof(f->why), "is empty");
        return ERR_DATA_INVALID;
    }
    TRY(clean_pem(&file, &text));
    enum err e;
    if (has(file, "-----BEGIN OPENSSH PRIVATE KEY-----")) {
        e = keyparts_openssh(file, f);
    } else {
        e = read_by_openssl(file, &a, f);
    }
    bytes_wipe(a.password, sizeof(a.password));
    return e;
}

enum err x509_keyfile_seed(const char *name, struct bytes seed, struct keyfile *f)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    memset(f, 0, sizeof(*f));
    TRY(crypt_init());
    f->count = 1;
    const enum err e = keyparts_seeded(name, seed, &f->item[0]);
    if (e == ERR_ALGORITHM) {
        (void)snprintf(f->why, sizeof(f->why),
                       "this machine's OpenSSL cannot load it as %s: " PQC_HINT, name);
    }
    return e;
}

void x509_keyfile_drop_public(struct keyfile_public *p)
{
    buf_drop(&p->modulus);
    buf_drop(&p->exponent);
    buf_drop(&p->params);
    buf_drop(&p->point);
}

void x509_keyfile_drop(struct keyfile *f)
{
    for (size_t i = 0; i < f->count; i++) {
        struct keyfile_item *item = &f->item[i];
        x509_keyfile_drop_public(&item->pub);
        secret_drop(&item->material);
        buf_drop(&item->der);
        buf_drop(&item->subject);
        buf_drop(&item->issuer);
        buf_drop(&item->serial);
    }
    f->count = 0;
}
