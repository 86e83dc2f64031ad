/* SPDX-License-Identifier: Apache-2.0 */
/* `key wrap` and `key unwrap`. The file is the mechanism's raw output, as other HSMs expect. */
#include <ctype.h>

#include "cli/key/match.h"
#include "client/base/narrowing.h"
#include "cli/key/owner.h"
#include "cli/key/template.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"

#define KW_BLOCK 8u      /* AES-KW takes two or more blocks of this many bytes */
#define AES_256_SIZE 32u /* such a key is strong enough to wrap any other */

static uint64_t number_of(const struct buf *list, uint32_t attribute)
{
    uint64_t value = UINT64_MAX;
    (void)!template_get_u64(buf_bytes(list), attribute, &value);
    return value;
}

/* Compares two names without regard to case and hyphens. */
static bool is_same_name(const char *a, const char *b)
{
    for (;; a++, b++) {
        a += strspn(a, "-_");
        b += strspn(b, "-_");
        if (*a == '\0' || tolower((unsigned char)*a) != tolower((unsigned char)*b)) {
            return *a == *b;
        }
    }
}

enum err key_hash_option(struct cli *s, const struct hash_row **out)
{
    static const char *const names[HASH_COUNT] = {
#define DIGEST(name, ...) [HASH_##name] = #name,
#define BARE_DIGEST(...)
#include "base/crypt/digest.def"
    };
    const char *name = s->options.hash;
    if (name == NULL) {
        return ERR_OK;
    }
    for (unsigned i = HASH_NONE + 1; i < HASH_COUNT; i++) {
        const struct hash_row *row = hash_row(i);
        if (is_same_name(name, names[i]) || is_same_name(name, row->name)) {
            *out = row;
            return ERR_OK;
        }
    }
    return cli_error(s, ERR_USAGE,
                     "unknown --hash '%.32s'; use sha1, sha224, sha256, sha384 or sha512", name);
}

static bool is_imported(const struct buf *key)
{
    bool local = true;
    return template_get_bool(buf_bytes(key), CKA_LOCAL, &local) == ERR_OK && !local;
}

/* Chooses the mechanism and its parameter. AES-KWP does not carry a secret key's type, so under an
 * AES wrapping key that no other system has, secret keys other than AES default to Ringkeep's own
 * mechanism. */
static enum err choose_mechanism(struct cli *s,
                                 const struct buf *by,
                                 const struct buf *key,
                                 uint64_t *mechanism,
                                 struct buf *parameter)
{
    const struct mechanism_rsa_aes hybrid = { .bits = 256 };
    const bool standard =
        number_of(key, CKA_CLASS) != CKO_SECRET_KEY || number_of(key, CKA_KEY_TYPE) == CKK_AES;
    if (number_of(by, CKA_KEY_TYPE) == CKK_RSA) {
        *mechanism = CKM_RSA_AES_KEY_WRAP;
    } else if (standard || is_imported(by)) {
        *mechanism = CKM_AES_KEY_WRAP_KWP;
    } else {
        *mechanism = CKM_RINGKEEP_KEY_WRAP;
    }
    if (s->options.mechanism != NULL) {
        TRY(key_mechanism_option(s, mechanism));
    }
    if (*mechanism == CKM_RSA_AES_KEY_WRAP) {
        TRY(mechanism_rsa_aes_append(parameter, &hybrid));
    }
    if (*mechanism == CKM_RSA_AES_KEY_WRAP || *mechanism == CKM_RSA_PKCS_OAEP) {
        const struct hash_row *hash = hash_row(HASH_SHA256);
        TRY(key_hash_option(s, &hash));
        const struct mechanism_oaep oaep = { .hash = hash->number[HASH_BY_DIGEST],
                                             .mgf = hash->number[HASH_BY_MGF] };
        return mechanism_oaep_append(parameter, &oaep);
    }
    REQUIRE(s->options.hash == NULL,
            cli_error(s, ERR_USAGE, "--hash applies only to an RSA wrapping key; omit it"));
    return ERR_OK;
}

static enum err explain(struct cli *s, enum err e)
{
    static const struct {
        enum err error;
        const char *advice;
    } rows[] = {
        { ERR_UNEXTRACTABLE, "only a key created with --extractable can be wrapped" },
        { ERR_KEY_USAGE, "create or import the wrapping key with --usage wrap" },
        { ERR_KEY_SIZE,
          "the wrapping key must be at least as strong as the wrapped key, unless it is an RSA key "
          "with 'ringkeep key trust' and the KRSO has set key_exchange=1" },
        { ERR_NOT_WRAPPABLE, "an RSA or imported wrapping key needs 'ringkeep key trust', as does "
                             "any that wraps an unwrapped key, an HMAC key under RSA needs "
                             "key_exchange=1, and a restricted key needs "
                             "--mechanism RINGKEEP_KEY_WRAP" },
        { ERR_WRAPPED_KEY,
          "check --type, --mechanism and --hash, and name an older version as NAME@N" },
        { ERR_TEMPLATE, "the key's size or curve differs from --type, or the unwrapping key does "
                        "not allow such a key; a --type of aes, hmac, rsa or ec accepts any size" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].error == e && !client_narrowing_explains()) {
            return cli_error(s, e, "%s: %s; %s", s->command->name, err_text(e), rows[i].advice);
        }
    }
    return cli_checked(s, e);
}

/* The core returns ERR_KEY_SIZE both for a weak wrapping key and for a length that the mechanism
 * cannot take. Returns advice if the length may be the cause, and otherwise NULL. */
static const char *length_advice(uint64_t mechanism, const struct buf *key)
{
    const uint64_t size = template_u64_or_zero(buf_bytes(key), CKA_VALUE_LEN);
    if (mechanism == CKM_AES_KEY_WRAP && (size <= KW_BLOCK || size % KW_BLOCK != 0)) {
        return "AES_KEY_WRAP takes only keys of 16 bytes or more whose encoding is a multiple of "
               "8 bytes: use --mechanism AES_KEY_WRAP_KWP";
    }
    if (mechanism == CKM_RSA_PKCS_OAEP && (size == 0 || size > AES_256_SIZE)) {
        return "RSA_PKCS_OAEP takes only short keys: use --mechanism RSA_AES_KEY_WRAP";
    }
    return NULL;
}

static enum err explain_wrap(
    struct cli *s, enum err e, uint64_t mechanism, const struct buf *by, const struct buf *key)
{
    const char *advice = length_advice(mechanism, key);
    if (e != ERR_KEY_SIZE || advice == NULL) {
        return explain(s, e);
    }
    const bool strong = number_of(by, CKA_VALUE_LEN) == AES_256_SIZE;
    return cli_error(s, e, "%s: %s; %s%s", s->command->name, err_text(e), advice,
                     strong ? "" : "; the wrapping key may also be too weak");
}

enum err cli_key_wrap(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED key = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY } };
    KEY_MATCH_SCOPED by = { .name = s->options.with,
                            .class = { CKO_PUBLIC_KEY, CKO_SECRET_KEY },
                            .produces = true };
    BUF_SCOPED parameter = { 0 };
    uint8_t id[ID_SIZE], wrapped[LIMIT_WRAPPED];
    size_t size = sizeof wrapped;
    uint64_t mechanism = 0;
    if (s->options.with == NULL || s->options.out == NULL) {
        return cli_error(s, ERR_USAGE, "key wrap requires --with KEY and --out FILE");
    }
    TRY(key_use_keyring(s, &c, id));
    key.attempts = by.attempts = true;
    TRY(key_match_one(s, c, id, &key));
    TRY(key_match_one(s, c, id, &by));
    TRY(choose_mechanism(s, &by.attributes, &key.attributes, &mechanism, &parameter));
    struct key_owned k = { .key = { .object_id = by.found[0] } };
    TRY(key_owner_authorize(s, c, id, &k));
    const struct ringkeep_wrapping with = {
        k.key, { .object_id = key.found[0] }, mechanism, parameter.data, parameter.size
    };
    enum err e = (enum err)ringkeep_wrap_with(c, id, &with, wrapped, &size);
    e = explain_wrap(s, e, mechanism, &by.attributes, &key.attributes);
    key_owner_release(c, id, &k);
    TRY(e);
    TRY(cli_file_write(s, s->options.out, bytes_of(wrapped, size), 0600, true));
    return output_ok(s);
}

/* Adds the type with its size, curve or parameter set, so that the core refuses any other key. */
static enum err put_exact_type(struct cli *s, struct buf *out)
{
    static const uint32_t copied[] = { CKA_CLASS,        CKA_KEY_TYPE,  CKA_VALUE_LEN,
                                       CKA_MODULUS_BITS, CKA_EC_PARAMS, CKA_PARAMETER_SET };
    BUF_SCOPED own = { 0 };
    BUF_SCOPED public_part = { 0 };
    uint64_t generator = 0;
    TRY(key_template_make(s, &generator, &own, &public_part));
    for (size_t i = 0; i < sizeof copied / sizeof copied[0]; i++) {
        struct bytes value;
        if (template_get(buf_bytes(&own), copied[i], &value) == ERR_OK ||
            template_get(buf_bytes(&public_part), copied[i], &value) == ERR_OK) {
            TRY(template_put(out, copied[i], value));
        }
    }
    return ERR_OK;
}

/* The template sets no usages, so the key keeps the usages that it was wrapped with. */
static enum err unwrap_template(struct cli *s, struct buf *out)
{
    static const struct {
        const char *name;
        uint64_t class, type;
    } unsized[] = {
        { "aes", CKO_SECRET_KEY, CKK_AES },
        { "hmac", CKO_SECRET_KEY, CKK_GENERIC_SECRET },
        { "rsa", CKO_PRIVATE_KEY, CKK_RSA },
        { "ec", CKO_PRIVATE_KEY, CKK_EC },
    };
    TRY(key_template_names(s, out));
    for (size_t i = 0; i < sizeof unsized / sizeof unsized[0]; i++) {
        if (is_same_name(s->options.type, unsized[i].name)) {
            TRY(template_put_u64(out, CKA_CLASS, unsized[i].class));
            return template_put_u64(out, CKA_KEY_TYPE, unsized[i].type);
        }
    }
    return put_exact_type(s, out);
}

/* The core would silently make the key unextractable, so this checks the policy first. */
static enum err put_extractable(struct cli *s,
                                struct ringkeep_client *c,
                                const uint8_t id[ID_SIZE],
                                struct buf *list)
{
    struct ringkeep_policies policies;
    if (!s->options.extractable) {
        return ERR_OK;
    }
    TRY(key_template_check_extractable(s, c, id, template_u64_or_zero(buf_bytes(list), CKA_CLASS)));
    TRY(explain(s, (enum err)ringkeep_policies(c, id, &policies)));
    REQUIRE(policies.effective[POLICY_KEY_EXCHANGE] != 0,
            cli_error(s, ERR_POLICY,
                      "an unwrapped key stays extractable only if the KRSO has set key_exchange=1; "
                      "have that set, or omit --extractable"));
    return template_put_bool(list, CKA_EXTRACTABLE, true);
}

enum err cli_key_unwrap(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED by = { .name = s->options.with, .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY } };
    BUF_SCOPED parameter = { 0 };
    BUF_SCOPED list = { 0 };
    BUF_SCOPED wrapped = { 0 };
    uint8_t id[ID_SIZE];
    uint64_t mechanism = 0;
    if (s->options.with == NULL || s->options.in == NULL || s->options.type == NULL) {
        return cli_error(s, ERR_USAGE,
                         "key unwrap requires --with KEY, --in FILE and the wrapped key's --type");
    }
    TRY(unwrap_template(s, &list));
    TRY(cli_file_read(s, s->options.in, LIMIT_WRAPPED, &wrapped));
    TRY(key_use_keyring(s, &c, id));
    TRY(put_extractable(s, c, id, &list));
    by.attempts = true;
    TRY(key_match_one(s, c, id, &by));
    TRY(choose_mechanism(s, &by.attributes, &list, &mechanism, &parameter));
    struct key_owned k = { .key = { .object_id = by.found[0] } };
    TRY(key_owner_authorize(s, c, id, &k));
    struct key_listing l = key_listing_begin(s);
    const struct ringkeep_unwrapping with = { k.key,          mechanism,    parameter.data,
                                              parameter.size, wrapped.data, wrapped.size,
                                              list.data,      list.size,    true };
    const struct entry_store store = key_entry_store(s, c, id, &l);
    const enum err e = explain(s, entry_unwrap(&store, &with, buf_bytes(&by.attributes)));
    key_listing_end(&l, e == ERR_OK);
    key_owner_release(c, id, &k);
    return e;
}
