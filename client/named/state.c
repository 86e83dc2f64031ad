/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes the record of a named key, and computes what follows from it. No I/O. */
#include <string.h>

#include "base/crypt/digest.h"
#include "client/base/text.h"
#include "client/base/limits.h"
#include "client/named/key.h"

#define FORMAT 1u
#define TIMES_MAX (sizeof(uint64_t) * RINGKEEP_NAMED_VERSIONS)

enum {
    AT_FORMAT = 0,
    AT_FLAGS = 2,
    AT_KEY_TYPE = 4,
    AT_KEY_SIZE = 8,
    AT_LATEST = 12,
    AT_OLDEST = 16,
    AT_MIN_DECRYPTION = 20,
    AT_MIN_ENCRYPTION = 24,
    AT_MIN_AVAILABLE = 28,
    AT_PERIOD = 32,
    AT_ROTATED = 40,
    AT_INSTANCE = 48,
    AT_ADOPTED = 64,
    AT_ADOPTED_PUBLIC = 80,
    AT_TYPE = 96,
    HEAD = 128
};
_Static_assert(HEAD + TIMES_MAX <= RINGKEEP_RECORD_MAX, "a key's state fits a record");

/* The bool behind each flag, starting with bit 0. */
static const size_t flag_at[] = {
    offsetof(struct named_key, shown.settings.deletion_allowed),
    offsetof(struct named_key, shown.derived),
    offsetof(struct named_key, shown.imported),
    offsetof(struct named_key, shown.exportable),
    offsetof(struct named_key, shown.encrypts),
    offsetof(struct named_key, shown.signs),
    offsetof(struct named_key, pair),
    offsetof(struct named_key, deleting),
    offsetof(struct named_key, lacks_hmac),
};
#define FLAGS (sizeof flag_at / sizeof flag_at[0])

void named_key_drop(struct named_key *k)
{
    buf_drop(&k->created);
}

enum err named_encode(const struct named_key *k, struct buf *out)
{
    const struct ringkeep_named_settings *s = &k->shown.settings;
    uint8_t head[HEAD] = { 0 };
    unsigned flags = 0;
    for (unsigned i = 0; i < FLAGS; i++) {
        flags |= *(const bool *)((const char *)k + flag_at[i]) ? 1u << i : 0;
    }
    put_u16(head + AT_FORMAT, FORMAT);
    put_u16(head + AT_FLAGS, (uint16_t)flags);
    put_u32(head + AT_KEY_TYPE, (uint32_t)k->shown.key_type);
    put_u32(head + AT_KEY_SIZE, k->key_size);
    put_u32(head + AT_LATEST, k->shown.latest_version);
    put_u32(head + AT_OLDEST, k->oldest);
    put_u32(head + AT_MIN_DECRYPTION, s->min_decryption_version);
    put_u32(head + AT_MIN_ENCRYPTION, s->min_encryption_version);
    put_u32(head + AT_MIN_AVAILABLE, s->min_available_version);
    put_u64(head + AT_PERIOD, s->rotate_period_s);
    put_u64(head + AT_ROTATED, k->rotated_s);
    memcpy(head + AT_INSTANCE, k->instance, ID_SIZE);
    memcpy(head + AT_ADOPTED, k->adopted, ID_SIZE);
    memcpy(head + AT_ADOPTED_PUBLIC, k->adopted_public, ID_SIZE);
    memcpy(head + AT_TYPE, k->shown.type, sizeof k->shown.type);
    TRY(buf_append(out, bytes_of(head, HEAD), RINGKEEP_RECORD_MAX));
    return buf_append(out, buf_bytes(&k->created), RINGKEEP_RECORD_MAX);
}

static bool is_consistent(const struct named_key *k, size_t times)
{
    const uint32_t latest = k->shown.latest_version;
    const struct ringkeep_named_settings *s = &k->shown.settings;
    return latest < UINT32_MAX && named_settings_problem(s, latest == 0 ? 1 : latest) == NULL &&
           (k->oldest == 1 || (k->oldest > 1 && k->oldest <= s->min_available_version)) &&
           times == sizeof(uint64_t) * (uint64_t)(latest + 1 - k->oldest) && times <= TIMES_MAX;
}

enum err named_decode(struct bytes value, struct named_key *k)
{
    struct ringkeep_named_settings *s = &k->shown.settings;
    const uint8_t *head = value.data;
    if (value.size < HEAD) {
        return ERR_BAD_CONTENT;
    }
    const unsigned flags = get_u16(head + AT_FLAGS);
    if (get_u16(head + AT_FORMAT) != FORMAT || flags >> FLAGS != 0) {
        client_text_set("the key was written by a newer release: upgrade this client");
        return ERR_UNSUPPORTED;
    }
    for (unsigned i = 0; i < FLAGS; i++) {
        *(bool *)((char *)k + flag_at[i]) = (flags & 1u << i) != 0;
    }
    k->shown.key_type = get_u32(head + AT_KEY_TYPE);
    k->key_size = get_u32(head + AT_KEY_SIZE);
    k->shown.latest_version = get_u32(head + AT_LATEST);
    k->oldest = get_u32(head + AT_OLDEST);
    s->min_decryption_version = get_u32(head + AT_MIN_DECRYPTION);
    s->min_encryption_version = get_u32(head + AT_MIN_ENCRYPTION);
    s->min_available_version = get_u32(head + AT_MIN_AVAILABLE);
    s->rotate_period_s = get_u64(head + AT_PERIOD);
    k->rotated_s = get_u64(head + AT_ROTATED);
    memcpy(k->instance, head + AT_INSTANCE, ID_SIZE);
    memcpy(k->adopted, head + AT_ADOPTED, ID_SIZE);
    memcpy(k->adopted_public, head + AT_ADOPTED_PUBLIC, ID_SIZE);
    memcpy(k->shown.type, head + AT_TYPE, sizeof k->shown.type);
    if (head[HEAD - 1] != 0 || !is_consistent(k, value.size - HEAD)) {
        return ERR_BAD_CONTENT;
    }
    buf_clear(&k->created);
    return buf_append(&k->created, bytes_of(head + HEAD, value.size - HEAD), TIMES_MAX);
}

const char *named_settings_problem(const struct ringkeep_named_settings *s, uint32_t latest)
{
    if (s->min_decryption_version == 0 || s->min_decryption_version > latest ||
        s->min_encryption_version > latest) {
        return "a minimum version must be between 1 and the latest version";
    }
    if (s->min_encryption_version != 0 && s->min_encryption_version < s->min_decryption_version) {
        return "the minimum encryption version must not be below the minimum decryption version";
    }
    if (s->min_available_version > s->min_decryption_version ||
        s->min_available_version > s->min_encryption_version) {
        return "the minimum decryption and encryption versions must both be set to at least the "
               "oldest version that a trim keeps";
    }
    if (s->rotate_period_s != 0 &&
        (s->rotate_period_s < LIMIT_ROTATION_MIN_S || s->rotate_period_s > LIMIT_ROTATION_MAX_S)) {
        return "the rotation period must be 0, or between one hour and 100 years";
    }
    return NULL;
}

static void object_id(const struct named_key *k, uint32_t version, char part, uint8_t *out)
{
    static const char domain[] = "ringkeep/1/named-version";
    uint8_t number[4], hash[DIGEST_SIZE];
    put_u32(number, version);
    const struct bytes parts[] = { bytes_of(domain, sizeof domain), bytes_of(k->instance, ID_SIZE),
                                   bytes_of(number, sizeof number), bytes_of(&part, 1) };
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(out, hash, ID_SIZE);
}

struct ringkeep_named_version named_version(const struct named_key *k, uint32_t version)
{
    struct ringkeep_named_version v = { .version = version, .has_hmac = !k->lacks_hmac };
    if (version == 1 && !bytes_all_zero(bytes_of(k->adopted, ID_SIZE))) {
        memcpy(v.key_id, k->adopted, ID_SIZE);
        memcpy(v.public_id, k->adopted_public, ID_SIZE);
    } else {
        object_id(k, version, 'k', v.key_id);
        if (k->pair) {
            object_id(k, version, 'p', v.public_id);
        }
    }
    v.has_public = !bytes_all_zero(bytes_of(v.public_id, ID_SIZE));
    if (strcmp(k->shown.type, "hmac") == 0) {
        memcpy(v.hmac_id, v.key_id, ID_SIZE);
    } else {
        object_id(k, version, 'h', v.hmac_id);
    }
    if (version >= k->oldest && version <= k->shown.latest_version) {
        v.created_s = get_u64(k->created.data + sizeof(uint64_t) * (version - k->oldest));
    }
    return v;
}

enum err named_add_version(struct named_key *k, uint64_t created_s)
{
    uint8_t stamp[sizeof(uint64_t)];
    if (k->created.size >= TIMES_MAX || k->shown.latest_version >= UINT32_MAX - 1) {
        client_text_set("the key has reached %u versions: trim old ones first",
                        RINGKEEP_NAMED_VERSIONS);
        return ERR_FULL;
    }
    put_u64(stamp, created_s);
    TRY(buf_append(&k->created, bytes_of(stamp, sizeof stamp), TIMES_MAX));
    k->shown.latest_version++;
    k->rotated_s = created_s;
    return ERR_OK;
}

uint64_t named_rotate_at(const struct named_key *k)
{
    const uint64_t period = k->shown.settings.rotate_period_s;
    return period == 0 ? 0 : k->rotated_s + period;
}

size_t named_label_stem(const char *label)
{
    const char *at = strrchr(label, '@');
    if (at == NULL) {
        return 0;
    }
    const char *rest = at + 1 + strspn(at + 1, "0123456789");
    return rest > at + 1 && (*rest == '\0' || strcmp(rest, "/hmac") == 0) ? (size_t)(at - label)
                                                                          : 0;
}

int ringkeep_named_select(const struct ringkeep_named *key,
                          uint32_t version,
                          enum ringkeep_operation operation,
                          struct ringkeep_named_version *out)
{
    const bool produces = operation == RINGKEEP_ENCRYPT || operation == RINGKEEP_SIGN;
    const struct ringkeep_named_settings *s = &key->settings;
    const bool own = produces && s->min_encryption_version != 0;
    const uint32_t least = own ? s->min_encryption_version : s->min_decryption_version;
    version = version == 0 ? key->latest_version : version;
    if (version > key->latest_version) {
        client_text_set("the key has no version %u; its latest is %u", version,
                        key->latest_version);
        return ERR_KEY_VERSION;
    }
    if (version < s->min_available_version) {
        client_text_set("version %u of the key was trimmed; only a backup can have it", version);
        return ERR_KEY_VERSION;
    }
    if (version < least) {
        client_text_set("version %u is too old: the key's minimum %s version is %u", version,
                        own ? "encryption" : "decryption", least);
        return ERR_KEY_VERSION;
    }
    *out = named_version((const struct named_key *)key, version);
    return ERR_OK;
}
