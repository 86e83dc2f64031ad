/* SPDX-License-Identifier: Apache-2.0 */
/* Expands the table of stored kinds, and classifies objects. */
#include "proto/stored/kind.h"

#include <assert.h>
#include <string.h>

#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/module.h"

static const struct stored_row rows[STORED_KINDS] = {
#define STORED(name, noun, space, owner, backup, restore, clone, archive, sync, rollover,          \
               deletion, audit, grace)                                                             \
    { noun,                                                                                        \
      space,                                                                                       \
      STORED_OWNER_##owner,                                                                        \
      { STORED_DO_##backup, STORED_DO_##restore, STORED_DO_##clone, STORED_DO_##archive,           \
        STORED_DO_##sync },                                                                        \
      STORED_RESEAL_##rollover,                                                                    \
      STORED_DELETE_##deletion,                                                                    \
      STORED_AUDIT_##audit,                                                                        \
      STORED_GRACE_##grace },
#include "proto/table/stored.def"
};

/* The store knows only an object's enum destroys, and keeps what a client may restore. */
#define STORED(name, noun, space, owner, backup, restore, clone, archive, sync, rollover,          \
               deletion, audit, grace)                                                             \
    _Static_assert((STORED_GRACE_##grace == STORED_GRACE_KEPT) ==                                  \
                       (STORED_DELETE_##deletion == STORED_DELETE_TOMBSTONE &&                     \
                        STORED_OWNER_##owner != STORED_OWNER_KEYRING),                             \
                   "the store decides otherwise on the grace period of a " noun);
#include "proto/table/stored.def"

/* Backups and rollovers handle sealed objects without learning their kinds. */
#define STORED(name, noun, space, owner, backup, restore, clone, archive, sync, rollover, ...)     \
    _Static_assert(STORED_DO_##backup == STORED_DO_COPY, "a backup cannot omit a " noun);          \
    _Static_assert(STORED_RESEAL_##rollover == STORED_RESEAL_OBJECT ||                             \
                       STORED_OWNER_##owner == STORED_OWNER_KEYRING,                               \
                   "the annex cannot hold a " noun);
#include "proto/table/stored.def"

const struct stored_row *stored_row(enum stored_kind kind)
{
    assert(kind < STORED_KINDS);
    return &rows[kind];
}

bool stored_is_record(enum stored_kind kind)
{
    return kind == STORED_RECORD || stored_row(kind)->space != NULL;
}

enum stored_kind stored_kind_of_space(struct bytes space)
{
    for (unsigned i = 0; i < STORED_KINDS; i++) {
        if (rows[i].space != NULL && bytes_equal(space, bytes_of_text(rows[i].space))) {
            return (enum stored_kind)i;
        }
    }
    return STORED_RECORD;
}

void stored_record_id(struct bytes space, struct bytes name, uint8_t out[ID_SIZE])
{
    static const char domain[] = "ringkeep/1/named-record";
    uint8_t hash[DIGEST_SIZE];
    const struct bytes parts[] = { bytes_of(domain, sizeof domain), space, bytes_of("", 1), name };
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(out, hash, ID_SIZE);
}

void stored_crypto_user_id(const uint8_t requested[ID_SIZE], uint8_t out[ID_SIZE])
{
    static const char domain[] = "ringkeep/1/crypto-user";
    const struct bytes parts[] = { bytes_of(domain, sizeof domain), bytes_of(requested, ID_SIZE) };
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(out, hash, ID_SIZE);
}

enum err stored_record_value(const uint8_t id[ID_SIZE], struct bytes stored, struct bytes *out)
{
    if (stored.size < ID_SIZE || memcmp(stored.data, id, ID_SIZE) != 0) {
        return ERR_BAD_CONTENT;
    }
    *out = bytes_of(stored.data + ID_SIZE, stored.size - ID_SIZE);
    return ERR_OK;
}

static bool is_text(struct bytes b, size_t max)
{
    return b.size > 0 && b.size <= max && memchr(b.data, 0, b.size) == NULL;
}

static bool parse_record(const uint8_t *id, struct bytes attributes, struct stored_name *out)
{
    const size_t prefix = sizeof STORED_LABEL_PREFIX - 1;
    const struct bytes label = template_value_or_empty(attributes, CKA_LABEL);
    uint8_t expected[ID_SIZE];
    if (label.size <= prefix || memcmp(label.data, STORED_LABEL_PREFIX, prefix) != 0) {
        return false;
    }
    const struct stored_name n = { bytes_of(label.data + prefix, label.size - prefix),
                                   template_value_or_empty(attributes, CKA_APPLICATION) };
    stored_record_id(n.space, n.name, expected);
    if (!is_text(n.space, STORED_SPACE_MAX) || !is_text(n.name, STORED_NAME_MAX) ||
        memcmp(expected, id, ID_SIZE) != 0) {
        return false;
    }
    *out = n;
    return true;
}

enum stored_kind stored_kind_of(const uint8_t id[ID_SIZE],
                                struct bytes attributes,
                                struct stored_name *name)
{
    struct stored_name unused = { 0 };
    struct bytes label = template_value_or_empty(attributes, CKA_LABEL);
    const bool is_private = !bytes_all_zero(template_value_or_empty(attributes, CKA_PRIVATE));
    uint64_t class = UINT64_MAX;
    if (label.size > 0 && label.data[label.size - 1] == 0) {
        label.size--;
    }
    if (name == NULL) {
        name = &unused;
    }
    *name = (struct stored_name){ bytes_of("", 0), label };
    if (module_owns_id(id)) {
        if (is_private) {
            return STORED_MODULE_STATE;
        }
        return STORED_MODULE_CODE;
    }
    (void)!template_get_u64(attributes, CKA_CLASS, &class);
    switch (class) {
        case CKO_SECRET_KEY:
        case CKO_PRIVATE_KEY:
            if (template_value_or_empty(attributes, CKA_RINGKEEP_MODULE).size > 0) {
                return STORED_BOUND_KEY;
            }
            return STORED_KEY;
        case CKO_PUBLIC_KEY: return STORED_PUBLIC_KEY;
        case CKO_CERTIFICATE: return STORED_CERTIFICATE;
        default:
            if (class == CKO_DATA && is_private && parse_record(id, attributes, name)) {
                return stored_kind_of_space(name->space);
            }
            return STORED_DATA;
    }
}

void stored_fingerprint(struct bytes attributes, uint8_t out[STORED_FINGERPRINT])
{
    static const uint32_t types[] = { CKA_CLASS,       CKA_KEY_TYPE, CKA_VALUE_LEN,
                                      CKA_CHECK_VALUE, CKA_MODULUS,  CKA_PUBLIC_EXPONENT,
                                      CKA_EC_PARAMS,   CKA_EC_POINT, CKA_PARAMETER_SET,
                                      CKA_VALUE };
    enum { COUNT = sizeof types / sizeof types[0] };
    uint8_t sizes[COUNT][4] = { 0 }, hash[DIGEST_SIZE];
    struct bytes parts[1 + COUNT] = { bytes_of(sizes, sizeof sizes) };
    for (size_t i = 0; i < COUNT; i++) {
        parts[1 + i] = template_value_or_empty(attributes, types[i]);
        put_u32(sizes[i], (uint32_t)parts[1 + i].size);
    }
    digest_sha256(parts, 1 + COUNT, hash);
    memcpy(out, hash, STORED_FINGERPRINT);
}

bool stored_may_succeed(struct bytes successor, struct bytes old)
{
    static const uint32_t names[] = { CKA_ID, CKA_SUBJECT };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct bytes value;
        if (template_get(old, names[i], &value) == ERR_OK && value.size > 0 &&
            template_equal_in(old, successor, names[i])) {
            return true;
        }
    }
    return false;
}
