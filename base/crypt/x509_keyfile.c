/* SPDX-License-Identifier: Apache-2.0 */
/* Reads external key and certificate files block by block, and explains those of other formats. */
#include "base/crypt/x509_keyfile.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/crypto.h>

#include "base/crypt/crypt.h"
#include "base/crypt/keyfile_reader.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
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
    { "MI", NULL, "is base64 without BEGIN and END lines: decode it with base64 -d" },
    { "LS0tLS1CRUdJT", NULL, "is PEM that was encoded again: decode it with base64 -d" },
    { "\x30\x82", NULL, "is DER, but is cut short, damaged, or neither a key nor a certificate" },
};

static const char *describe_unsupported(struct bytes file, const struct keyfile *f)
{
    if (f->notes.size > 0 && !has(file, "-----BEGIN")) {
        return (const char *)f->notes.data;
    }
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        const char *begins = others[i].begins;
        if (begins != NULL
                ? file.size > strlen(begins) && memcmp(file.data, begins, strlen(begins)) == 0
                : has(file, others[i].has)) {
            return others[i].why;
        }
    }
    if (has(file, "-----BEGIN")) {
        return "is PEM, but contains no readable key or certificate";
    }
    return "contains no key or certificate (supported formats: PEM, DER, PKCS#7, PKCS#8, PKCS#12, "
           "OpenSSH)";
}

/* -- reading a file -------------------------------------------------------------------- */

static enum err read_openssh(struct keyfile_reader *r, struct bytes data)
{
    PKEY_SCOPED *key = NULL;
    const enum err e = keyparts_openssh(data, &key);
    REQUIRE(e != ERR_UNSUPPORTED, keyfile_refuse(r, e,
                                                 "is an encrypted OpenSSH key: remove the password "
                                                 "from a copy with ssh-keygen -p -N '' -f COPY"));
    REQUIRE(e == ERR_OK, keyfile_refuse(r, e, "is a damaged or unsupported OpenSSH key"));
    return keyfile_add_key(r, key, true);
}

static enum err read_block(struct keyfile_reader *r, const struct pem_block *b)
{
    SECRET_SCOPED plain = { 0 };
    const struct bytes name = bytes_of_text(b->name);
    struct bytes der = secret_bytes(&b->der);
    if (der.size == 0) {
        return keyfile_note(r, "is in a comment, and is left out");
    }
    if (has(name, "REQUEST") ||
        !(has(name, "KEY") || has(name, "CERTIFICATE") || has(name, "PKCS") || has(name, "CMS"))) {
        return keyfile_note(r, "is neither a key nor a certificate, and is left out");
    }
    if (has(name, "OPENSSH")) {
        return read_openssh(r, der);
    }
    if (b->dek_info[0] != '\0') {
        TRY(keyfile_decrypt_pem(r, b, &plain));
        der = secret_bytes(&plain);
    }
    const size_t first = keyfile_sequence_size(der);
    if (has(name, "TRUSTED") && first > 0 && first < der.size) {
        der.size = first;
        TRY(keyfile_note(r, "has trust settings, which are left out"));
    }
    const enum err e = keyfile_read_der(r, der);
    REQUIRE(e != ERR_NOTFOUND,
            keyfile_refuse(r, ERR_DATA_INVALID,
                           "is damaged or of an unsupported kind: copy it again, or remove it"));
    return e;
}

/* Whether a file in another encoding was joined to the text, where it would pass for a comment. */
static bool is_mixed(struct bytes text)
{
    static const char utf16[] = "B\0E\0G\0I\0N";
    static const char *const marks[] = {
        "\x02\x01", "\x06\x03", "\x06\x07", "\x06\x09", /* DER's versions and OIDs */
        "\u2d2d\u2d2d"                                  /* hyphens that were read as UTF-16 */
    };
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
        if (has(text, marks[i])) {
            return true;
        }
    }
    return memmem(text.data, text.size, utf16, sizeof utf16 - 1) != NULL;
}

/* Returns ERR_NOTFOUND for text that describe_unsupported explains better. */
static enum err read_pem(struct keyfile_reader *r, struct bytes text)
{
    PEM_BLOCK_SCOPED b = { .why = "" };
    for (unsigned number = 1; number <= 2 * KEYFILE_ITEMS; number++) {
        const enum err e = pem_next(&text, &b);
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        (void)snprintf(r->part, sizeof r->part, "PEM block %u (%s) ", number,
                       b.name[0] != '\0' ? b.name : "unnamed");
        if (e == ERR_DATA_INVALID) {
            REQUIRE(number > 1 ||
                        (strstr(b.name, "PGP") == NULL && strstr(b.name, "REQUEST") == NULL),
                    ERR_NOTFOUND);
            return keyfile_refuse(r, e, "%s", b.why);
        }
        TRY(e);
        TRY(read_block(r, &b));
    }
    return keyfile_refuse(r, ERR_TOO_LARGE, "is the last that a file may have: split it");
}

/* DER starts with a SEQUENCE, whose tag is also the digit 0. */
static bool is_binary(struct bytes file)
{
    return file.data[0] == 0x30 && (!has(file, "-----BEGIN") || file.data[1] >= 0x80);
}

static enum err read_all(struct keyfile_reader *r, struct bytes file)
{
    BUF_SCOPED text = { 0 };
    const char *why = "";
    enum err e = ERR_NOTFOUND;
    TRY(crypt_init());
    REQUIRE(file.size > 0, keyfile_refuse(r, ERR_DATA_INVALID, "is empty"));
    if (is_binary(file)) {
        e = keyfile_read_der(r, file);
    } else {
        TRY(buf_append(&text, file, file.size));
        const enum err cleaned = text_clean(&text, 2 * file.size, &why);
        if (cleaned == ERR_OK) {
            file = buf_bytes(&text);
        }
        e = read_pem(r, file);
        r->part[0] = '\0';
        REQUIRE(cleaned != ERR_DATA_INVALID || r->file->count > 0,
                keyfile_refuse(r, ERR_DATA_INVALID, "%s", why));
        REQUIRE(
            e != ERR_OK || r->file->count == 0 || !is_mixed(file),
            keyfile_refuse(
                r, ERR_DATA_INVALID,
                "mixes PEM with DER or with another text encoding: import its parts separately"));
    }
    if (e == ERR_NOTFOUND || (e == ERR_OK && r->file->count == 0 && r->objects == NULL)) {
        r->part[0] = '\0';
        return keyfile_refuse(r, ERR_DATA_INVALID, "%s", describe_unsupported(file, r->file));
    }
    return e;
}

enum err x509_keyfile_objects(struct bytes file,
                              bool is_private,
                              keyfile_password_cb ask,
                              void *arg,
                              struct keyfile_objects *out)
{
    KEYFILE_SCOPED f = { .count = 0 };
    KEYFILE_READER_SCOPED r = {
        .file = &f, .objects = out, .wants_private = is_private, .ask = ask, .arg = arg
    };
    *out = (struct keyfile_objects){ NULL, NULL };
    const enum err e = read_all(&r, file);
    if (out->key != NULL || out->certificate != NULL) {
        return ERR_OK;
    }
    TRY(e);
    return ERR_DATA_INVALID;
}

enum err x509_keyfile_read(struct bytes file, keyfile_password_cb ask, void *arg, struct keyfile *f)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    KEYFILE_READER_SCOPED r = { .file = f, .ask = ask, .arg = arg };
    memset(f, 0, sizeof(*f));
    return read_all(&r, file);
}

enum err x509_keyfile_seed(const char *name, struct bytes seed, struct keyfile *f)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    struct keyfile_reader r = { .file = f };
    struct keyfile_item *item = NULL;
    memset(f, 0, sizeof(*f));
    TRY(crypt_init());
    TRY(keyfile_add(&r, &item));
    const enum err e = keyparts_seeded(name, seed, item);
    REQUIRE(e != ERR_ALGORITHM,
            keyfile_refuse(&r, e, "this machine's OpenSSL cannot load it as %s: " KEYFILE_PQC_HINT,
                           name));
    return e;
}

enum err x509_keyfile_secret(struct bytes value, struct keyfile *f)
{
    struct keyfile_reader r = { .file = f };
    struct keyfile_item *item = NULL;
    memset(f, 0, sizeof(*f));
    TRY(keyfile_add(&r, &item));
    item->kind = KEYFILE_SECRET;
    return secret_copy(&item->material, value);
}

size_t x509_keyfile_count(const struct keyfile *f, enum keyfile_kind kind)
{
    size_t count = 0;
    for (size_t i = 0; i < f->count; i++) {
        if (f->item[i].kind == kind) {
            count++;
        }
    }
    return count;
}

void x509_keyfile_drop(struct keyfile *f)
{
    for (size_t i = 0; i < f->count; i++) {
        x509_keyfile_drop_item(&f->item[i]);
    }
    free(f->item);
    buf_drop(&f->notes);
    f->item = NULL;
    f->count = 0;
}
