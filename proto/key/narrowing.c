/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and describes the note of a narrowed template. */
#include "proto/key/narrowing.h"

#include <stdio.h>
#include <string.h>

#include "proto/key/change_times.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define ENTRY CHANGE_TIMES_ATTRIBUTE /* the one type that has no change time */
#define CAUSE_BITS 4u
#define CAUSE_MASK UINT64_C(15)
#define DENIAL (UINT64_C(1) << 63)

/* The order is stored. */
static const struct {
    uint32_t type;
    bool is_set; /* the narrower value is not zero */
    const char *name, *result;
} rows[] = {
    { CKA_ENCRYPT, false, "encrypt", "CKA_ENCRYPT=false" },
    { CKA_DECRYPT, false, "decrypt", "CKA_DECRYPT=false" },
    { CKA_SIGN, false, "sign", "CKA_SIGN=false" },
    { CKA_VERIFY, false, "verify", "CKA_VERIFY=false" },
    { CKA_WRAP, false, "wrap", "CKA_WRAP=false" },
    { CKA_UNWRAP, false, "unwrap", "CKA_UNWRAP=false" },
    { CKA_DERIVE, false, "derive", "CKA_DERIVE=false" },
    { CKA_EXTRACTABLE, false, "extractable", "CKA_EXTRACTABLE=false" },
    { CKA_WRAP_WITH_TRUSTED, true, "wrap_with_trusted", "CKA_WRAP_WITH_TRUSTED=true" },
    { CKA_PRIVATE, true, "private", "CKA_PRIVATE=true" },
    { CKA_ALLOWED_MECHANISMS, true, "mechanisms", "fewer CKA_ALLOWED_MECHANISMS" },
};
#define ROWS (sizeof rows / sizeof rows[0])
_Static_assert(ROWS < 64 / CAUSE_BITS && NARROWING_CAUSES <= CAUSE_MASK + 1, "a note fits a u64");

#define TO_WRAP "; to wrap keys, create one with 'ringkeep key create --usage wrap'"
static const char *const reasons[NARROWING_CAUSES] = {
    [NARROWING_MIXED] = "a wrapping key can have no other usage" TO_WRAP,
    [NARROWING_DERIVED] = "a derived key cannot be a wrapping key" TO_WRAP,
    [NARROWING_COMPUTABLE] = "whoever may encrypt or decrypt with its base key can compute it; "
                             "use a base key with no usage but derive",
    [NARROWING_UNWRAPPED] = "an unwrapped key stays extractable only with key_exchange=1, and "
                            "never for the Crypto User",
    [NARROWING_EXCHANGED] =
        "only a trusted key can wrap an unwrapped one; see 'ringkeep key trust'",
    [NARROWING_INHERITED] = "its base key has that restriction; see 'ringkeep key trust'",
    [NARROWING_CRYPTO_USER] = "the Crypto User unwrapped it with a key that also allows "
                              "CKM_RSA_AES_KEY_WRAP; use GCM, CCM or CTR",
    [NARROWING_SEALED] = "such a key is visible only after a login",
    [NARROWING_KMIP_USAGE] = "the cluster does not give that usage to a KMIP key of this type; "
                             "create the key with 'ringkeep key create' or PKCS#11",
    [NARROWING_KMIP_EXPORT] = "KMIP exports a key only if it is not Sensitive and the gateway "
                              "allows exports",
    [NARROWING_ADOPTED] = "a key from another token keeps only the default usages of its type",
};

static unsigned cause_at(uint64_t note, unsigned row)
{
    return (unsigned)(note >> (CAUSE_BITS * row) & CAUSE_MASK);
}

static uint64_t part_at(uint64_t note, unsigned row)
{
    return note & CAUSE_MASK << (CAUSE_BITS * row);
}

/* Returns the lowest of the attribute's bits, or 0. */
static uint64_t unit_of(uint32_t type)
{
    for (unsigned i = 0; i < ROWS; i++) {
        if (rows[i].type == type) {
            return UINT64_C(1) << (CAUSE_BITS * i);
        }
    }
    return 0;
}

uint64_t narrowing_note(uint32_t type, enum narrowing_cause cause)
{
    return unit_of(type) * (unsigned)cause;
}

uint64_t narrowing_of(struct bytes attributes)
{
    return change_times_get(attributes, ENTRY);
}

enum err narrowing_add(struct buf *attributes, uint64_t note)
{
    if (note == 0) {
        return ERR_OK;
    }
    uint64_t all = narrowing_of(buf_bytes(attributes));
    for (unsigned i = 0; i < ROWS; i++) {
        if (cause_at(all, i) == 0) {
            all |= part_at(note, i);
        }
    }
    return change_times_set(attributes, ENTRY, all);
}

uint64_t narrowing_about(uint64_t note, uint32_t type)
{
    return note & unit_of(type) * CAUSE_MASK;
}

uint64_t narrowing_caused_by(uint64_t note, unsigned cause)
{
    uint64_t part = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        if (cause_at(note, i) == cause) {
            part |= part_at(note, i);
        }
    }
    return part;
}

uint64_t narrowing_confirmed(uint64_t note, struct bytes attributes)
{
    uint64_t part = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        const unsigned cause = cause_at(note, i);
        struct bytes value;
        if (cause == 0 || cause >= NARROWING_CAUSES) {
            continue;
        }
        if (template_get(attributes, rows[i].type, &value) == ERR_OK &&
            bytes_all_zero(value) != rows[i].is_set) {
            part |= part_at(note, i);
        }
    }
    return part;
}

const char *narrowing_next_name(uint64_t note, unsigned *at)
{
    while (*at < ROWS) {
        const unsigned row = (*at)++;
        if (cause_at(note, row) != 0) {
            return rows[row].name;
        }
    }
    return NULL;
}

static void append(char out[LIMIT_ERROR_TEXT], const char *lead, const char *text)
{
    const size_t used = strlen(out);
    (void)snprintf(out + used, LIMIT_ERROR_TEXT - used, "%s%s", lead, text);
}

bool narrowing_text(uint64_t note, unsigned cause, char out[LIMIT_ERROR_TEXT])
{
    const char *lead = NARROWING_LEAD;
    if (cause >= NARROWING_CAUSES || narrowing_caused_by(note, cause) == 0) {
        return false;
    }
    out[0] = '\0';
    for (unsigned i = 0; i < ROWS; i++) {
        if (cause_at(note, i) == cause) {
            append(out, lead, rows[i].result);
            lead = ", ";
        }
    }
    append(out, " because ", reasons[cause]);
    return true;
}

uint64_t narrowing_denial(uint64_t note)
{
    return note == 0 ? 0 : note | DENIAL;
}

bool narrowing_denial_text(uint64_t denial, char out[LIMIT_ERROR_TEXT])
{
    for (unsigned cause = 1; (denial & DENIAL) != 0 && cause < NARROWING_CAUSES; cause++) {
        if (narrowing_text(denial, cause, out)) {
            return true;
        }
    }
    return false;
}
