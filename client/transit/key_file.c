/* SPDX-License-Identifier: Apache-2.0 */
/* Reads transit's JSON. A backup is the base64 of {"policy", "archived_keys"}, and an export is
 * {"name", "type", "keys"}. Either may be inside the API's answer. The core validates the keys. */
#include "client/transit/key_file.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#include <jansson.h>

#include "base/crypt/base64.h"
#include "base/crypt/x509_keyfile.h"
#include "base/crypt/x509_sign.h"
#include "base/os/command.h"
#include "base/parse.h"
#include "base/text.h"
#include "client/base/limits.h"
#include "proto/key/curve.h"
#include "proto/key/key_type.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"

#define MATERIAL_MAX 16384u
#define SECRET_SIZE 32u /* of an HMAC secret or a seed, and the least of an hmac key */
#define HMAC_SIZE_MAX 512u
#define VERSION_MAX 999999999u /* a ciphertext's prefix has at most nine digits */
#define TIME_MAX_S 253402300799u
#define LONG_DIGITS 19u
#define NS_PER_S 1000000000u
#define CONVERGENT_SCHEME 3
#define ED25519_SIZE 64u /* Vault stores the seed and the public key */

/* The bytes of a key, a seed, a coordinate or the modulus, or 0 if they vary. */
static size_t material_size(const struct key_type_row *t)
{
    switch (t->key_type) {
        case CKK_GENERIC_SECRET: return 0;
        case CKK_RSA: return t->size / 8;
        case CKK_EC: return curve_find(t->size)->private_size;
        case CKK_EC_EDWARDS: return ED25519_SIZE;
        case CKK_ML_DSA: return pqc_find(t->key_type, t->size)->private_size;
        default: return t->size;
    }
}

void transit_file_drop(struct transit_file *f)
{
    for (uint32_t i = 0; i < f->key.count; i++) {
        buf_drop(&f->key.versions[i].key);
        buf_drop(&f->key.versions[i].hmac);
        buf_drop(&f->key.versions[i].chain);
    }
    free(f->key.versions);
}

__attribute__((format(printf, 2, 3))) static void explain(struct transit_file *f,
                                                          const char *format,
                                                          ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(f->why, sizeof f->why, format, arguments);
    va_end(arguments);
}
#define REFUSE(f, ...) (explain(f, __VA_ARGS__), (enum err)ERR_DATA_INVALID)

/* -- JSON -- */

bool transit_file_detect(struct bytes start)
{
    static const char pem[] = "\n-----BEGIN ";
    char head[sizeof "KeyValue"] = "";
    for (size_t i = 0, n = 0; i < start.size && n < sizeof head - 1; i++) {
        if (start.data[i] > ' ' && start.data[i] <= '~' && start.data[i] != '"') {
            head[n++] = (char)start.data[i]; /* skips byte order marks and UTF-16's zeros */
        }
    }
    return (head[0] == '{' || strncmp(head, "ey", 2) == 0 || strncmp(head, "ew", 2) == 0 ||
            strcmp(head, "KeyValue") == 0) &&
           memmem(start.data, start.size, pem, sizeof pem - 1) == NULL;
}

static void wipe_and_free(void *p)
{
    if (p != NULL) {
        bytes_wipe(p, os_block_size(p));
        free(p);
    }
}

/* Go writes the numbers of RSA and EC keys as JSON integers, which jansson can read only as
 * strings. */
static enum err quote_long_numbers(struct bytes in, struct buf *out)
{
    const size_t limit = 2 * in.size + 1;
    uint8_t *to = NULL;
    TRY(buf_reserve(out, in.size + in.size / LONG_DIGITS * 2 + 1, limit, &to));
    bool in_string = false;
    for (size_t at = 0, size = 0; at < in.size; at += size) {
        size = 0;
        while (!in_string && at + size < in.size && isdigit(in.data[at + size])) {
            size++;
        }
        const struct bytes quote = bytes_of("\"", size >= LONG_DIGITS ? 1 : 0);
        if (in_string && in.data[at] == '\\' && at + 1 < in.size) {
            size = 2;
        } else {
            size = MAX(size, 1);
        }
        in_string = in_string != (in.data[at] == '"');
        TRY(buf_append(out, quote, limit));
        TRY(buf_append(out, bytes_of(in.data + at, size), limit));
        TRY(buf_append(out, quote, limit));
    }
    return ERR_OK;
}

void transit_wipe_json(void)
{
    json_set_alloc_funcs(malloc, wipe_and_free);
}

static enum err parse(struct transit_file *f, struct bytes text, json_t **out)
{
    BUF_SCOPED quoted = { 0 };
    json_error_t error;
    TRY(quote_long_numbers(text, &quoted));
    transit_wipe_json();
    *out = json_loadb((const char *)quoted.data, quoted.size, JSON_REJECT_DUPLICATES, &error);
    const bool repeats = *out == NULL && json_error_code(&error) == json_error_duplicate_key;
    bytes_wipe(error.text, sizeof error.text); /* it quotes the input */
    if (*out != NULL) {
        return ERR_OK;
    }
    return REFUSE(f, "its JSON %s at line %d; save it again",
                  repeats ? "repeats a field" : "is damaged or cut off", error.line);
}

static enum err parse_base64(struct transit_file *f, struct bytes text, json_t **out)
{
    BUF_SCOPED joined = { 0 };
    BUF_SCOPED decoded = { 0 };
    for (size_t i = 0; i < text.size; i++) {
        const bool skipped = isspace(text.data[i]) || text.data[i] == '"';
        if (!skipped) {
            TRY(buf_append(&joined, bytes_of(text.data + i, 1), text.size));
        }
    }
    if (base64_to((const char *)joined.data, joined.size, &decoded, text.size) != ERR_OK) {
        return REFUSE(f, "it is neither JSON nor a complete backup in base64; save it with 'vault "
                         "read -format=json'");
    }
    return parse(f, buf_bytes(&decoded), out);
}

static const char *text_of(const json_t *value)
{
    if (!json_is_string(value)) {
        return "";
    }
    return json_string_value(value);
}

/* Parses the file, and removes the API's envelope and a backup's base64. */
static enum err load(struct transit_file *f, struct buf *text, json_t **out)
{
    json_auto_t *root = NULL;
    const char *why = "";
    const enum err e = text_clean(text, LIMIT_TRANSIT_FILE, &why);
    if (e == ERR_DATA_INVALID) {
        TRY(REFUSE(f, "it %s", why));
    } else {
        TRY(e);
    }
    if (text->size == 0 || memchr(text->data, '{', text->size) == NULL) {
        return parse_base64(f, buf_bytes(text), out);
    }
    TRY(parse(f, buf_bytes(text), &root));
    json_t *data;
    if (json_object_get(root, "data") != NULL) {
        data = json_object_get(root, "data");
    } else {
        data = root;
    }
    if (json_object_get(root, "errors") != NULL) {
        return REFUSE(f, "it contains an error of Vault instead of a key; the key needs "
                         "exportable, and for a backup allow_plaintext_backup");
    }
    if (json_object_get(data, "backup") != NULL) {
        return parse_base64(f, bytes_of_text(text_of(json_object_get(data, "backup"))), out);
    }
    *out = json_incref(data);
    return ERR_OK;
}

/* An absent field is 0. An invalid one also sets f->why, which the caller checks once. */
static uint64_t number_of(struct transit_file *f,
                          const json_t *object,
                          const char *field,
                          uint64_t max)
{
    const json_t *value = json_object_get(object, field);
    uint64_t n;
    if (json_is_integer(value)) {
        n = (uint64_t)json_integer_value(value);
    } else if (value == NULL || json_is_null(value)) {
        n = 0;
    } else {
        n = decimal_or(text_of(value), max, UINT64_MAX);
    }
    if (n > max) {
        explain(f, "%s is not a number from 0 to %llu", field, (unsigned long long)max);
    }
    return n > max ? 0 : n;
}

static bool flag_of(struct transit_file *f, const json_t *object, const char *field)
{
    const json_t *value = json_object_get(object, field);
    if (value != NULL && !json_is_boolean(value)) {
        explain(f, "%s is neither true nor false", field);
    }
    return json_is_true(value);
}

static const json_t *version_in(const json_t *keys, uint32_t version)
{
    char name[sizeof "4294967295"];
    (void)snprintf(name, sizeof name, "%u", version);
    return json_object_get(keys, name);
}

/* -- key material -- */

static bool take_base64(const json_t *value, struct buf *out)
{
    return base64_to(text_of(value), json_string_length(value), out, MATERIAL_MAX) == ERR_OK;
}

/* Appends a decimal number as `size` big-endian bytes. */
static bool take_digits(const char *digits, size_t size, struct buf *out)
{
    uint8_t *at = NULL;
    unsigned carry = 0;
    if (digits[0] == '\0' || strlen(digits) > 3 * size ||
        buf_reserve(out, size, MATERIAL_MAX, &at) != ERR_OK) {
        return false;
    }
    memset(at, 0, size);
    out->size += size;
    for (; isdigit((unsigned char)*digits) && carry == 0; digits++) {
        carry = (unsigned)(*digits - '0');
        for (size_t i = size; i-- > 0; carry >>= 8) {
            carry += 10u * at[i];
            at[i] = (uint8_t)carry;
        }
    }
    return *digits == '\0' && carry == 0;
}

static bool take_number(const json_t *value, size_t size, struct buf *out)
{
    char small[24];
    (void)snprintf(small, sizeof small, "%lld", (long long)json_integer_value(value));
    return take_digits(json_is_integer(value) ? small : text_of(value), size, out);
}

/* The core computes the three CRT values, which are left zero. */
static bool take_rsa(const json_t *key, size_t size, struct buf *out)
{
    const json_t *primes = json_object_get(key, "Primes");
    return json_array_size(primes) == 2 && take_number(json_object_get(key, "N"), size, out) &&
           take_number(json_object_get(key, "E"), sizeof(uint64_t), out) &&
           take_number(json_object_get(key, "D"), size, out) &&
           take_number(json_array_get(primes, 0), size / 2, out) &&
           take_number(json_array_get(primes, 1), size / 2, out) &&
           take_digits("0", size / 2 * 3, out);
}

static bool take_ec(const json_t *entry, size_t size, struct buf *out)
{
    return take_number(json_object_get(entry, "ec_d"), size, out) && take_digits("4", 1, out) &&
           take_number(json_object_get(entry, "ec_x"), size, out) &&
           take_number(json_object_get(entry, "ec_y"), size, out);
}

static enum err no_password(void *arg, uint8_t *out, size_t capacity, size_t *size)
{
    (void)arg;
    memset(out, 0, capacity);
    *size = 0;
    return ERR_PIN_INCORRECT;
}

/* Reads a key in base64, or for a key pair also in PEM or as base64 of DER. */
static bool take_text(struct transit_file *f,
                      const struct key_type_row *t,
                      const json_t *value,
                      struct buf *out)
{
    KEYFILE_SCOPED file = { .count = 0 };
    const bool decoded = take_base64(value, out), raw = decoded && out->size == material_size(t);
    if (f->is_wrapped) {
        return decoded;
    }
    if (t->key_type == CKK_GENERIC_SECRET) {
        return decoded && out->size >= SECRET_SIZE && out->size <= HMAC_SIZE_MAX;
    }
    if (!key_type_is_pair(t) || (t->key_type == CKK_EC_EDWARDS && raw)) {
        return raw;
    }
    enum err e;
    if (t->key_type == CKK_ML_DSA && raw) {
        e = x509_keyfile_seed(pqc_find(t->key_type, t->size)->name, buf_bytes(out), &file);
    } else {
        e = x509_keyfile_read(decoded ? buf_bytes(out) : bytes_of_text(text_of(value)), no_password,
                              NULL, &file);
    }
    if (e == ERR_ALGORITHM) {
        explain(f, "%s", file.why);
    }
    buf_clear(out);
    return e == ERR_OK && file.count == 1 && file.item[0].kind == KEYFILE_PRIVATE &&
           buf_append(out, secret_bytes(&file.item[0].material), MATERIAL_MAX) == ERR_OK;
}

/* -- what both forms share -- */

static enum err refuse_version(struct transit_file *f, uint32_t version, const json_t *value)
{
    if (f->why[0] != '\0') {
        return ERR_DATA_INVALID;
    }
    if (value == NULL) {
        return REFUSE(f,
                      "version %u is missing, which leaves a gap; save the key again with all "
                      "its versions",
                      version);
    }
    return REFUSE(f,
                  "version %u has no valid secret or private key of type %s; use the "
                  "unedited answer of backup, export/encryption-key or export/signing-key",
                  version, f->key.params.type);
}

static enum err find_type(struct transit_file *f, const char *name, const struct key_type_row **out)
{
    size_t count = 0;
    const struct key_type_row *types = key_type_rows(&count);
    for (*out = types; *out < types + count; (*out)++) {
        if ((*out)->vault_number != KEY_TYPE_NOT_IN_VAULT && strcasecmp(name, (*out)->name) == 0) {
            f->key.params.type = (*out)->name;
            return ERR_OK;
        }
    }
    return REFUSE(f, "the key type '%.40s' is not supported; move its data to another key in Vault",
                  text_has_control(bytes_of_text(name)) ? "?" : name);
}

static enum err begin_key(struct transit_file *f,
                          const json_t *object,
                          uint32_t first,
                          uint32_t last)
{
    const struct bytes name = bytes_of_text(text_of(json_object_get(object, "name")));
    if (first > last || last - first >= KEY_VERSIONS_MAX) {
        return REFUSE(f, "a key must have 1 to %u versions; trim older ones in Vault",
                      KEY_VERSIONS_MAX);
    }
    if (name.size <= RINGKEEP_NAME_MAX && !text_has_control(name)) {
        bytes_copy(f->name, name);
    }
    f->key.versions = calloc(last - first + 1, sizeof *f->key.versions);
    f->key.count = f->key.versions == NULL ? 0 : last - first + 1;
    REQUIRE(f->key.versions != NULL, ERR_NOMEM);
    return ERR_OK;
}

static enum err find_range(struct transit_file *f, json_t *keys, uint32_t *first, uint32_t *last)
{
    *first = UINT32_MAX;
    *last = 0;
    for (void *at = json_object_iter(keys); at != NULL; at = json_object_iter_next(keys, at)) {
        const char *name = json_object_iter_key(at);
        const uint32_t version = (uint32_t)decimal_or(name, VERSION_MAX, 0);
        if (version == 0 || name[0] == '0') {
            return REFUSE(f, "'keys' must map version numbers, from 1 on, to keys");
        }
        *first = MIN(*first, version);
        *last = MAX(*last, version);
    }
    if (*last > 0) {
        return ERR_OK;
    }
    return REFUSE(f, "it has no key versions; expected a transit backup or export, so extract a "
                     "PEM key from other JSON with jq -r");
}

/* -- backups -- */

/* Both products number their types from 10 on differently. Only an hmac key has a size, and only
 * OpenBao writes soft_deleted. */
static enum err find_backup_type(struct transit_file *f,
                                 const json_t *policy,
                                 const struct key_type_row **out)
{
    static const char *const unsupported[] = { "managed_key", "xchacha20-poly1305",
                                               "aes128-cmac", "aes256-cmac",
                                               "ml-dsa",      "hybrid" };
    const uint64_t shared = 10, number = number_of(f, policy, "type", UINT32_MAX);
    char unknown[32];
    if ((number == shared || number == shared + 1) &&
        number_of(f, policy, "key_size", HMAC_SIZE_MAX) > 0) {
        return find_type(f, "hmac", out);
    }
    size_t count = 0;
    const struct key_type_row *types = key_type_rows(&count);
    for (size_t i = 0; i < count; i++) {
        if (types[i].vault_number == (int64_t)number &&
            (number < shared || json_object_get(policy, "soft_deleted") != NULL)) {
            return find_type(f, types[i].name, out);
        }
    }
    (void)snprintf(unknown, sizeof unknown, "number %u", (unsigned)number);
    return find_type(f,
                     number - shared < sizeof unsupported / sizeof unsupported[0]
                         ? unsupported[number - shared]
                         : unknown,
                     out);
}

enum err transit_file_use_counter(struct transit_file *f)
{
    f->key.params.derived = true;
    f->key.traits |= KEY_COUNTER_KDF;
    if ((f->key.traits & KEY_CONVERGENT) != 0) {
        f->key.traits |= KEY_DECRYPTS_ONLY;
    }
    if (material_size(key_type_named(f->key.params.type)) != SECRET_SIZE) {
        return REFUSE(f, "the counter KDF (kdf 0) cannot derive %s keys", f->key.params.type);
    }
    return ERR_OK;
}

/* These fields are the same in a backup and in a key's description. */
static void read_shared_settings(struct transit_file *f, const json_t *policy)
{
    struct named_import *k = &f->key;
    const uint32_t oldest = (uint32_t)number_of(f, policy, "min_decryption_version", VERSION_MAX);
    k->settings.min_decryption_version = MAX(oldest, 1);
    k->settings.min_encryption_version =
        (uint32_t)number_of(f, policy, "min_encryption_version", VERSION_MAX);
    k->settings.min_available_version =
        (uint32_t)number_of(f, policy, "min_available_version", VERSION_MAX);
    k->settings.deletion_allowed = flag_of(f, policy, "deletion_allowed");
    k->params.derived = flag_of(f, policy, "derived");
    k->traits = flag_of(f, policy, "convergent_encryption") ? KEY_CONVERGENT : 0;
}

static enum err read_settings(struct transit_file *f, const json_t *policy)
{
    struct named_import *k = &f->key;
    const char *prefix = text_of(json_object_get(policy, "version_template"));
    read_shared_settings(f, policy);
    k->params.rotate_period_s = number_of(f, policy, "auto_rotate_period", INT64_MAX) / NS_PER_S;
    if (flag_of(f, policy, "Imported") && !flag_of(f, policy, "AllowImportedKeyRotation")) {
        k->traits |= KEY_NO_ROTATION;
        k->params.rotate_period_s = 0;
    }
    if (k->params.derived && number_of(f, policy, "kdf", 1) == 0 && f->why[0] == '\0') {
        TRY(transit_file_use_counter(f));
    }
    if (prefix[0] != '\0' && strcmp(prefix, "vault:v{{version}}:") != 0) {
        return REFUSE(f, "its version_template is not supported; only vault:vN: is");
    }
    REQUIRE(f->why[0] == '\0', ERR_DATA_INVALID);
    return ERR_OK;
}

/* Scheme 2 decrypts like scheme 3. Encrypting by scheme 3 would not reproduce its ciphertexts. */
static enum err read_scheme(struct transit_file *f,
                            const json_t *policy,
                            const json_t *entry,
                            uint32_t version,
                            uint32_t last)
{
    const json_int_t own = json_integer_value(json_object_get(entry, "convergent_version"));
    json_int_t scheme = own;
    if (own == 0) {
        scheme = json_integer_value(json_object_get(policy, "convergent_version"));
    }
    struct ringkeep_named_settings *s = &f->key.settings;
    if (scheme == 0 || scheme == 1 || scheme > CONVERGENT_SCHEME) {
        return REFUSE(f,
                      "version %u uses convergent scheme %lld, which is not supported; move its "
                      "data to another key in Vault",
                      version, (long long)MAX(scheme, 1));
    }
    if ((f->key.traits & KEY_COUNTER_KDF) != 0 ||
        (scheme != CONVERGENT_SCHEME && version == last)) {
        f->key.traits |= KEY_DECRYPTS_ONLY;
    } else if (scheme != CONVERGENT_SCHEME && s->min_encryption_version <= version &&
               s->min_decryption_version <= version) {
        s->min_encryption_version = version + 1;
        f->raised_minimum = true;
    }
    return ERR_OK;
}

/* A backup has each certificate in base64. */
static bool take_chain(const json_t *chain, struct buf *pem)
{
    for (size_t i = 0; i < json_array_size(chain); i++) {
        BUF_SCOPED der = { 0 };
        const char *text = text_of(json_array_get(chain, i));
        if (base64_to(text, strlen(text), &der, LIMIT_TEMPLATE) != ERR_OK ||
            x509_kind_of(buf_bytes(&der)) != X509_KIND_CERTIFICATE ||
            x509_append_pem(X509_KIND_CERTIFICATE, buf_bytes(&der), pem) != ERR_OK) {
            return false;
        }
    }
    return chain == NULL || json_is_null(chain) || json_is_array(chain);
}

static enum err read_entry(struct transit_file *f,
                           const struct key_type_row *t,
                           const json_t *entry,
                           uint32_t version,
                           struct named_material *out)
{
    const json_t *hmac = json_object_get(entry, "hmac_key");
    out->created_s = number_of(f, entry, "creation_time", TIME_MAX_S);
    bool valid;
    if (t->key_type == CKK_RSA) {
        valid = take_rsa(json_object_get(entry, "rsa_key"), material_size(t), &out->key);
    } else if (t->key_type == CKK_EC) {
        valid = take_ec(entry, material_size(t), &out->key);
    } else {
        valid = take_text(f, t, json_object_get(entry, "key"), &out->key);
    }
    if (!valid || f->why[0] != '\0') {
        return refuse_version(f, version, entry);
    }
    if (!take_chain(json_object_get(entry, "certificate_chain"), &out->chain)) {
        return REFUSE(f, "the certificate_chain of version %u is damaged", version);
    }
    const bool absent = hmac == NULL || json_is_null(hmac); /* in versions that predate HMACs */
    if (absent || t->key_type == CKK_GENERIC_SECRET ||
        (take_base64(hmac, &out->hmac) && out->hmac.size == SECRET_SIZE)) {
        return ERR_OK;
    }
    return REFUSE(f, "the hmac_key of version %u is not 32 bytes in base64", version);
}

/* Versions below min_decryption_version are only in the archive, which starts at
 * min_available_version. */
static enum err read_backup(struct transit_file *f, const json_t *policy, const json_t *archive)
{
    json_t *keys = json_object_get(policy, "keys");
    const struct key_type_row *t = NULL;
    uint32_t first = 0, highest = 0;
    const uint32_t last = (uint32_t)number_of(f, policy, "latest_version", VERSION_MAX);
    TRY(find_backup_type(f, policy, &t));
    TRY(read_settings(f, policy));
    TRY(find_range(f, keys, &first, &highest));
    const uint32_t base = f->key.settings.min_available_version;
    if (highest > last) {
        return REFUSE(f, "it has version %u, but its latest_version is %u", highest, last);
    }
    first = MAX(base, 1);
    TRY(begin_key(f, policy, first, last));
    for (uint32_t version = first; version <= last; version++) {
        const json_t *entry = version_in(keys, version);
        if (entry == NULL && version < f->key.settings.min_decryption_version &&
            json_array_size(archive) == (size_t)last + 1 - base) {
            entry = json_array_get(archive, version - base);
        }
        TRY(read_entry(f, t, entry, version, &f->key.versions[version - first]));
        if ((f->key.traits & KEY_CONVERGENT) != 0) {
            TRY(read_scheme(f, policy, entry, version, last));
        }
    }
    return ERR_OK;
}

/* -- exports -- */

static enum err read_export(struct transit_file *f, const json_t *export)
{
    json_t *keys = json_object_get(export, "keys");
    const struct key_type_row *t = NULL;
    uint32_t first = 0, last = 0;
    TRY(find_range(f, keys, &first, &last));
    TRY(find_type(f, text_of(json_object_get(export, "type")), &t));
    for (uint32_t version = first; version <= last; version++) {
        if (version_in(keys, version) == NULL) {
            TRY(refuse_version(f, version, NULL));
        }
    }
    TRY(begin_key(f, export, first, last));
    for (uint32_t version = first; version <= last; version++) {
        const json_t *value = version_in(keys, version);
        if (!take_text(f, t, value, &f->key.versions[version - first].key)) {
            TRY(refuse_version(f, version, value));
        }
    }
    f->key.settings.min_decryption_version = first;
    f->key.settings.min_available_version = first > 1 ? first : 0;
    return ERR_OK;
}

enum err transit_file_read(struct buf *text, struct transit_file *f)
{
    json_auto_t *root = NULL;
    TRY(load(f, text, &root));
    const json_t *policy = json_object_get(root, "policy");
    f->is_backup = policy != NULL;
    if (f->is_backup) {
        return read_backup(f, policy,
                           json_object_get(json_object_get(root, "archived_keys"), "keys"));
    }
    return read_export(f, root);
}

enum err transit_file_add_hmac(struct buf *text, struct transit_file *f)
{
    json_auto_t *root = NULL;
    uint32_t first = 0, last = 0;
    const bool is_hmac = strcmp(f->key.params.type, "hmac") == 0;
    TRY(load(f, text, &root));
    json_t *keys = json_object_get(root, "keys");
    TRY(find_range(f, keys, &first, &last));
    if ((f->name[0] != '\0' && strcmp(f->name, text_of(json_object_get(root, "name"))) != 0) ||
        first != MAX(f->key.settings.min_available_version, 1) ||
        last - first + 1 != f->key.count) {
        return REFUSE(f, "its name or versions differ from the key's; export both files again");
    }
    for (uint32_t version = first; version <= last && !is_hmac; version++) {
        struct named_material *m = &f->key.versions[version - first];
        const json_t *value = version_in(keys, version);
        if (value == NULL) {
            TRY(refuse_version(f, version, NULL));
        }
        if (json_is_string(value) && json_string_length(value) == 0) {
            continue; /* the version predates HMACs */
        }
        if (!take_base64(value, &m->hmac) || m->hmac.size != SECRET_SIZE ||
            secret_equal(buf_bytes(&m->hmac), buf_bytes(&m->key))) {
            return REFUSE(f,
                          "version %u is not a separate HMAC key; --hmac-keys takes the answer of "
                          "export/hmac-key",
                          version);
        }
    }
    return ERR_OK;
}

/* -- descriptions -- */

/* Reads a number of at most `max` and the character after it. *text becomes "" on failure. */
static int take_time_part(const char **text, unsigned max, char after)
{
    char *rest = NULL;
    const uint64_t value = decimal_prefix(*text, &rest);
    if (rest == *text || value > max || *rest != after) {
        *text = "";
        return 0;
    }
    *text = rest + 1;
    return (int)value;
}

/* Returns the Unix time of a date in RFC 3339, or 0. */
static int64_t parse_time(const char *text)
{
    struct tm parts = { 0 };
    parts.tm_year = take_time_part(&text, 9999, '-') - 1900;
    parts.tm_mon = take_time_part(&text, 12, '-') - 1;
    parts.tm_mday = take_time_part(&text, 31, 'T');
    parts.tm_hour = take_time_part(&text, 23, ':');
    parts.tm_min = take_time_part(&text, 59, ':');
    const uint64_t second = decimal_prefix(text, NULL);
    text += strspn(text, ".0123456789");
    const char zone = *text++;
    if (second > 60 || (zone != 'Z' && zone != '+' && zone != '-')) {
        return 0;
    }
    const int64_t local = (int64_t)timegm(&parts) + (int64_t)second;
    if (zone == 'Z') {
        return local;
    }
    const int64_t hours = take_time_part(&text, 23, ':');
    uint64_t minutes = 0;
    if (!decimal_parse(text, 59, &minutes)) {
        return 0;
    }
    const int64_t offset = 3600 * hours + 60 * (int64_t)minutes;
    return zone == '+' ? local - offset : local + offset;
}

/* A secret key's version is a Unix time, and a key pair's has one in RFC 3339. 0 if unknown. */
static uint64_t creation_of(const json_t *version)
{
    json_int_t seconds = json_integer_value(version);
    if (json_is_object(version)) {
        seconds = parse_time(text_of(json_object_get(version, "creation_time")));
    }
    return (uint64_t)seconds > TIME_MAX_S ? 0 : (uint64_t)seconds;
}

static enum err describe_derivation(struct transit_file *f, const json_t *shown)
{
    const char *kdf = text_of(json_object_get(shown, "kdf"));
    const json_int_t scheme =
        json_integer_value(json_object_get(shown, "convergent_encryption_version"));
    /* Keys that began with scheme 3 show -1. */
    f->needs_backup =
        (f->key.traits & KEY_CONVERGENT) != 0 && scheme != -1 && scheme != CONVERGENT_SCHEME;
    if (f->needs_backup && scheme == 1) {
        return REFUSE(
            f, "convergent scheme 1 is not supported; move its data to another key in Vault");
    }
    if (strcmp(kdf, "hmac-sha256-counter") == 0) {
        return transit_file_use_counter(f);
    }
    if (f->key.params.derived && strcmp(kdf, "hkdf_sha256") != 0) {
        return REFUSE(f, "its kdf is not supported");
    }
    return ERR_OK;
}

enum err transit_file_describe(const json_t *shown, struct transit_file *f)
{
    const struct key_type_row *t = NULL;
    TRY(find_type(f, text_of(json_object_get(shown, "type")), &t));
    if (flag_of(f, shown, "soft_deleted")) {
        return REFUSE(f, "it is soft-deleted; restore it in Vault first");
    }
    read_shared_settings(f, shown);
    f->key.params.rotate_period_s = number_of(f, shown, "auto_rotate_period", KEY_PERIOD_MAX_S);
    if (flag_of(f, shown, "imported_key") && !flag_of(f, shown, "imported_key_allow_rotation")) {
        f->key.traits |= KEY_NO_ROTATION;
        f->key.params.rotate_period_s = 0;
    }
    const uint32_t first = f->key.settings.min_decryption_version;
    const uint32_t last = (uint32_t)number_of(f, shown, "latest_version", VERSION_MAX);
    REQUIRE(f->why[0] == '\0', ERR_DATA_INVALID);
    if (f->key.settings.min_available_version > first) {
        return REFUSE(f, "its min_available_version exceeds min_decryption_version");
    }
    TRY(describe_derivation(f, shown));
    TRY(begin_key(f, shown, first, last));
    for (uint32_t i = 0; i < f->key.count; i++) {
        const json_t *version = version_in(json_object_get(shown, "keys"), first + i);
        f->key.versions[i].created_s = creation_of(version);
        const char *chain = text_of(json_object_get(version, "certificate_chain"));
        TRY(buf_append(&f->key.versions[i].chain, bytes_of_text(chain), LIMIT_TRANSIT_FILE));
        f->has_certificates |= chain[0] != '\0';
    }
    return ERR_OK;
}
