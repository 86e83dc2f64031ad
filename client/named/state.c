/* SPDX-License-Identifier: Apache-2.0 */
/* Translates between a named key and its stored state, and selects versions. No I/O. */
#include <string.h>

#include "client/base/text.h"
#include "client/named/key.h"

#define TIMES_MAX (sizeof(uint64_t) * RINGKEEP_NAMED_VERSIONS)

_Static_assert(RINGKEEP_NAMED_VERSIONS == KEY_VERSIONS_MAX &&
                   RINGKEEP_NAME_MAX == STORED_NAME_MAX && RINGKEEP_RECORD_MAX == STORED_VALUE_MAX,
               "the public limits are the stored ones");

/* The offset in struct named_key of the bool for each stored flag, starting with bit 0. */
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

static struct key_state state_of_settings(const struct ringkeep_named_settings *s, uint32_t latest)
{
    return (struct key_state){ .latest = latest,
                               .min_decryption = s->min_decryption_version,
                               .min_encryption = s->min_encryption_version,
                               .min_available = s->min_available_version,
                               .period_s = s->rotate_period_s };
}

struct key_state named_state(const struct named_key *k)
{
    struct key_state state = state_of_settings(&k->shown.settings, k->shown.latest_version);
    for (unsigned i = 0; i < FLAGS; i++) {
        if (*(const bool *)((const char *)k + flag_at[i])) {
            state.flags |= 1u << i;
        }
    }
    state.flags |= k->traits;
    state.key_type = (uint32_t)k->shown.key_type;
    state.key_size = k->key_size;
    state.oldest = k->oldest;
    state.context_since = k->context_since;
    state.rotated_s = k->rotated_s;
    state.configured = k->configured;
    state.created = buf_bytes(&k->created);
    memcpy(state.instance, k->instance, ID_SIZE);
    memcpy(state.adopted, k->adopted, ID_SIZE);
    memcpy(state.adopted_public, k->adopted_public, ID_SIZE);
    memcpy(state.type, k->shown.type, sizeof state.type - 1);
    return state;
}

enum err named_encode(const struct named_key *k, struct buf *out)
{
    const struct key_state state = named_state(k);
    return key_state_encode(&state, out);
}

enum err named_decode(struct bytes value, struct named_key *k)
{
    struct key_state state;
    const enum err e = key_state_decode(value, &state);
    if (e == ERR_UNSUPPORTED) {
        client_text_set("the key was written by a newer release: upgrade this client");
    }
    TRY(e);
    k->shown.settings =
        (struct ringkeep_named_settings){ .min_decryption_version = state.min_decryption,
                                          .min_encryption_version = state.min_encryption,
                                          .min_available_version = state.min_available,
                                          .rotate_period_s = state.period_s };
    for (unsigned i = 0; i < FLAGS; i++) {
        *(bool *)((char *)k + flag_at[i]) = (state.flags & 1u << i) != 0;
    }
    k->traits = state.flags >> FLAGS << FLAGS;
    k->shown.key_type = state.key_type;
    k->shown.latest_version = state.latest;
    k->key_size = state.key_size;
    k->oldest = state.oldest;
    k->context_since = state.context_since;
    k->rotated_s = state.rotated_s;
    k->configured = state.configured;
    memcpy(k->instance, state.instance, ID_SIZE);
    memcpy(k->adopted, state.adopted, ID_SIZE);
    memcpy(k->adopted_public, state.adopted_public, ID_SIZE);
    memcpy(k->shown.type, state.type, sizeof state.type);
    buf_clear(&k->created);
    return buf_append(&k->created, state.created, TIMES_MAX);
}

const char *named_settings_problem(const struct ringkeep_named_settings *s, uint32_t latest)
{
    const struct key_state state = state_of_settings(s, latest);
    return key_state_problem(&state);
}

struct ringkeep_named_version named_version(const struct named_key *k, uint32_t version)
{
    const struct key_state state = named_state(k);
    struct ringkeep_named_version v = { .version = version,
                                        .created_s = key_state_created(&state, version),
                                        .has_hmac = !k->lacks_hmac };
    (void)key_part_id(&state, version, KEY_PART_KEY, v.key_id);
    v.has_public = key_part_id(&state, version, KEY_PART_PUBLIC, v.public_id);
    if (!key_part_id(&state, version, KEY_PART_HMAC, v.hmac_id)) {
        memcpy(v.hmac_id, v.key_id, ID_SIZE);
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
    if (period == 0) {
        return 0;
    }
    return k->rotated_s + period;
}

size_t named_label_stem(const char *label)
{
    const char *at = strrchr(label, '@');
    if (at == NULL) {
        return 0;
    }
    const char *rest = at + 1 + strspn(at + 1, "0123456789");
    if (rest > at + 1 && (*rest == '\0' || strcmp(rest, "/hmac") == 0)) {
        return (size_t)(at - label);
    }
    return 0;
}

enum err named_select(const struct ringkeep_named *key,
                      uint32_t version,
                      enum ringkeep_operation operation,
                      struct ringkeep_named_version *out)
{
    const bool produces = operation == RINGKEEP_ENCRYPT || operation == RINGKEEP_SIGN;
    const struct ringkeep_named_settings *s = &key->settings;
    const bool own = produces && s->min_encryption_version != 0;
    uint32_t min_version;
    if (own) {
        min_version = s->min_encryption_version;
    } else {
        min_version = s->min_decryption_version;
    }
    if (version == 0) {
        version = key->latest_version;
    }
    if (version > key->latest_version) {
        client_text_set("the key has no version %u; its latest is %u", version,
                        key->latest_version);
        return ERR_KEY_VERSION;
    }
    if (version < s->min_available_version) {
        client_text_set("version %u of the key was trimmed; undelete it if 'ringkeep key deleted' "
                        "lists it, or else restore it from a backup",
                        version);
        return ERR_KEY_VERSION;
    }
    if (version < min_version) {
        client_text_set("version %u is too old: the key's minimum %s version is %u", version,
                        own ? "encryption" : "decryption", min_version);
        return ERR_KEY_VERSION;
    }
    *out = named_version((const struct named_key *)key, version);
    return ERR_OK;
}
