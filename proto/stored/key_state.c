/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and validates the record of a named key, and derives its versions' ids and labels. */
#include "proto/stored/key_state.h"

#include <stdio.h>
#include <string.h>

#include "base/crypt/digest.h"

#define FORMAT 1u
#define FORMAT_BOUND_LATER 2u
#define TIMES_MAX (sizeof(uint64_t) * KEY_VERSIONS_MAX)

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
    AT_ORIGIN = 114,     /* release 0.5.0 preserves this byte as padding of `type` */
    AT_CONFIGURED = 116, /* release 0.4.0 preserves these bytes as padding of `type` */
    AT_BOUND_FROM = 124,
    HEAD = 128
};
enum origin { ORIGIN_VAULT = 1, ORIGIN_BOUND, ORIGIN_BOUND_CIPHER };
_Static_assert(HEAD + TIMES_MAX <= STORED_VALUE_MAX, "a key's state fits a record");

static void put_origin(const struct key_state *k, uint8_t head[HEAD])
{
    const bool from_vault = (k->flags & KEY_FROM_VAULT) != 0;
    if (from_vault) {
        head[AT_ORIGIN] = ORIGIN_VAULT;
    }
    if (k->context_since == 1 && !from_vault) {
        head[AT_ORIGIN] = (k->flags & KEY_ENCRYPTS) != 0 ? ORIGIN_BOUND_CIPHER : ORIGIN_BOUND;
        put_u16(head + AT_FLAGS, (uint16_t)(k->flags & ~(unsigned)KEY_ENCRYPTS));
    } else if (k->context_since != 0) {
        put_u16(head + AT_FORMAT, FORMAT_BOUND_LATER);
        put_u32(head + AT_BOUND_FROM, k->context_since);
    }
}

static enum err take_origin(const uint8_t head[HEAD], struct key_state *k)
{
    const bool later = get_u16(head + AT_FORMAT) == FORMAT_BOUND_LATER;
    const uint8_t origin = head[AT_ORIGIN];
    k->context_since = get_u32(head + AT_BOUND_FROM);
    REQUIRE(later == (k->context_since != 0), ERR_BAD_CONTENT);
    if (origin == ORIGIN_VAULT) {
        k->flags |= KEY_FROM_VAULT;
    } else if (origin == ORIGIN_BOUND || origin == ORIGIN_BOUND_CIPHER) {
        REQUIRE(!later && (k->flags & KEY_ENCRYPTS) == 0, ERR_BAD_CONTENT);
        k->flags |= origin == ORIGIN_BOUND_CIPHER ? KEY_ENCRYPTS : 0;
        k->context_since = 1;
    } else if (origin != 0) {
        return ERR_UNSUPPORTED;
    }
    REQUIRE(!later || k->context_since > 1 || origin == ORIGIN_VAULT, ERR_BAD_CONTENT);
    k->type[AT_ORIGIN - AT_TYPE] = '\0';
    return ERR_OK;
}

enum err key_state_encode(const struct key_state *k, struct buf *out)
{
    uint8_t head[HEAD] = { 0 };
    put_u16(head + AT_FORMAT, FORMAT);
    put_u16(head + AT_FLAGS, (uint16_t)k->flags);
    put_u32(head + AT_KEY_TYPE, k->key_type);
    put_u32(head + AT_KEY_SIZE, k->key_size);
    put_u32(head + AT_LATEST, k->latest);
    put_u32(head + AT_OLDEST, k->oldest);
    put_u32(head + AT_MIN_DECRYPTION, k->min_decryption);
    put_u32(head + AT_MIN_ENCRYPTION, k->min_encryption);
    put_u32(head + AT_MIN_AVAILABLE, k->min_available);
    put_u64(head + AT_PERIOD, k->period_s);
    put_u64(head + AT_ROTATED, k->rotated_s);
    memcpy(head + AT_INSTANCE, k->instance, ID_SIZE);
    memcpy(head + AT_ADOPTED, k->adopted, ID_SIZE);
    memcpy(head + AT_ADOPTED_PUBLIC, k->adopted_public, ID_SIZE);
    memcpy(head + AT_TYPE, k->type, sizeof k->type);
    put_origin(k, head);
    put_u64(head + AT_CONFIGURED, k->configured);
    TRY(buf_append(out, bytes_of(head, HEAD), STORED_VALUE_MAX));
    return buf_append(out, k->created, STORED_VALUE_MAX);
}

static bool is_consistent(const struct key_state *k)
{
    return k->latest < UINT32_MAX && key_state_problem(k) == NULL &&
           (k->oldest == 1 || (k->oldest > 1 && k->oldest <= k->min_available)) &&
           k->created.size == sizeof(uint64_t) * (uint64_t)(k->latest + 1 - k->oldest) &&
           k->created.size <= TIMES_MAX && k->type[sizeof k->type - 1] == '\0';
}

enum err key_state_decode(struct bytes value, struct key_state *out)
{
    const uint8_t *head = value.data;
    if (value.size < HEAD) {
        return ERR_BAD_CONTENT;
    }
    const uint16_t format = get_u16(head + AT_FORMAT);
    if ((format != FORMAT && format != FORMAT_BOUND_LATER) ||
        (get_u16(head + AT_FLAGS) & (KEY_IMPORTING | KEY_RETURNING)) == KEY_RETURNING) {
        return ERR_UNSUPPORTED;
    }
    *out = (struct key_state){ .flags = get_u16(head + AT_FLAGS),
                               .key_type = get_u32(head + AT_KEY_TYPE),
                               .key_size = get_u32(head + AT_KEY_SIZE),
                               .latest = get_u32(head + AT_LATEST),
                               .oldest = get_u32(head + AT_OLDEST),
                               .min_decryption = get_u32(head + AT_MIN_DECRYPTION),
                               .min_encryption = get_u32(head + AT_MIN_ENCRYPTION),
                               .min_available = get_u32(head + AT_MIN_AVAILABLE),
                               .period_s = get_u64(head + AT_PERIOD),
                               .rotated_s = get_u64(head + AT_ROTATED),
                               .configured = get_u64(head + AT_CONFIGURED),
                               .created = bytes_of(head + HEAD, value.size - HEAD) };
    memcpy(out->instance, head + AT_INSTANCE, ID_SIZE);
    memcpy(out->adopted, head + AT_ADOPTED, ID_SIZE);
    memcpy(out->adopted_public, head + AT_ADOPTED_PUBLIC, ID_SIZE);
    memcpy(out->type, head + AT_TYPE, sizeof out->type);
    REQUIRE(is_consistent(out), ERR_BAD_CONTENT);
    TRY(take_origin(head, out));
    return ERR_OK;
}

enum err key_state_mark_returning(struct bytes value, struct buf *out)
{
    struct key_state k;
    TRY(key_state_decode(value, &k));
    k.flags &= ~(unsigned)KEY_DELETING;
    k.flags |= KEY_IMPORTING | KEY_RETURNING;
    return key_state_encode(&k, out);
}

const char *key_state_problem(const struct key_state *k)
{
    const uint32_t latest = k->latest == 0 ? 1 : k->latest;
    if (k->min_decryption == 0 || k->min_decryption > latest || k->min_encryption > latest) {
        return "a minimum version must be between 1 and the latest version";
    }
    if (k->min_encryption != 0 && k->min_encryption < k->min_decryption) {
        return "the minimum encryption version must not be below the minimum decryption version";
    }
    if (k->min_available > k->min_decryption || k->min_available > k->min_encryption) {
        return "the minimum decryption and encryption versions must both be set to at least the "
               "oldest version that a trim keeps";
    }
    if (k->period_s != 0 && (k->period_s < KEY_PERIOD_MIN_S || k->period_s > KEY_PERIOD_MAX_S)) {
        return "the rotation period must be 0, or between one hour and 100 years";
    }
    return NULL;
}

bool key_state_is_usable(const struct key_state *k)
{
    return k->latest > 0 && (k->flags & (KEY_DELETING | KEY_IMPORTING)) == 0;
}

uint64_t key_state_created(const struct key_state *k, uint32_t version)
{
    if (version >= k->oldest && version <= k->latest) {
        return get_u64(k->created.data + sizeof(uint64_t) * (version - k->oldest));
    }
    return 0;
}

void key_part_derive_id(const uint8_t instance[ID_SIZE],
                        uint32_t version,
                        enum key_part part,
                        uint8_t out[ID_SIZE])
{
    static const char domain[] = "ringkeep/1/named-version", letters[] = "kph";
    uint8_t number[4], hash[DIGEST_SIZE];
    put_u32(number, version);
    const struct bytes parts[] = { bytes_of(domain, sizeof domain), bytes_of(instance, ID_SIZE),
                                   bytes_of(number, sizeof number), bytes_of(&letters[part], 1) };
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(out, hash, ID_SIZE);
}

bool key_part_id(const struct key_state *k,
                 uint32_t version,
                 enum key_part part,
                 uint8_t out[ID_SIZE])
{
    if (version == 1 && part != KEY_PART_HMAC && !bytes_all_zero(bytes_of(k->adopted, ID_SIZE))) {
        memcpy(out, part == KEY_PART_KEY ? k->adopted : k->adopted_public, ID_SIZE);
        return !bytes_all_zero(bytes_of(out, ID_SIZE));
    }
    if ((part == KEY_PART_PUBLIC && (k->flags & KEY_IS_PAIR) == 0) ||
        (part == KEY_PART_HMAC && strcmp(k->type, "hmac") == 0)) {
        memset(out, 0, ID_SIZE);
        return false;
    }
    key_part_derive_id(k->instance, version, part, out);
    return true;
}

void key_part_label(const char *name,
                    uint32_t version,
                    enum key_part part,
                    char out[KEY_LABEL_SIZE])
{
    if (version == 1 && part != KEY_PART_HMAC) {
        (void)snprintf(out, KEY_LABEL_SIZE, "%.255s", name);
    } else {
        (void)snprintf(out, KEY_LABEL_SIZE, "%.255s@%u%s", name, version,
                       part == KEY_PART_HMAC ? "/hmac" : "");
    }
}

struct key_label key_label_parse(struct bytes label)
{
    const struct key_label plain = { .name = label };
    size_t start = label.size;
    uint64_t number = 0;
    while (start > 0 && label.data[start - 1] != '@') {
        start--;
    }
    if (start < 2) {
        return plain;
    }
    size_t end = start;
    for (; end < label.size && label.data[end] >= '0' && label.data[end] <= '9' &&
           number <= UINT32_MAX;
         end++) {
        number = number * 10 + (uint64_t)(label.data[end] - '0');
    }
    const bool hmac =
        bytes_equal(bytes_of(label.data + end, label.size - end), bytes_of_text("/hmac"));
    if (number == 0 || number > UINT32_MAX || (end < label.size && !hmac)) {
        return plain;
    }
    return (struct key_label){ bytes_of(label.data, start - 1), (uint32_t)number, hmac };
}
