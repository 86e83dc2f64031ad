/* SPDX-License-Identifier: Apache-2.0 */
/* Merges the states of a named key, and derives conflict copies. */
#include "proto/stored/merge.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proto/key/container.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/module.h"

void key_state_fit_minimums(struct key_state *k)
{
    k->min_decryption = MAX(k->min_decryption, k->min_available);
    k->min_decryption = MIN(k->min_decryption, k->latest);
    if (k->min_encryption != 0 || k->min_available != 0) {
        k->min_encryption = MAX(k->min_encryption, k->min_decryption);
        k->min_encryption = MIN(k->min_encryption, k->latest);
    }
}

void key_state_narrow(struct key_state *k, uint32_t first, uint32_t last)
{
    assert(k->oldest <= first && first <= last && last <= k->latest);
    k->created = bytes_of(k->created.data + sizeof(uint64_t) * (first - k->oldest),
                          sizeof(uint64_t) * (last - first + 1));
    if (first > 1) {
        k->min_available = first;
    } else {
        k->min_available = MIN(k->min_available, 1);
    }
    k->oldest = first;
    k->latest = last;
    if (k->context_since > last) {
        k->context_since = 0;
    }
    key_state_fit_minimums(k);
}

static void take_settings(struct key_state *k, const struct key_state *from)
{
    k->flags = (k->flags & ~(unsigned)KEY_DELETION_ALLOWED) | (from->flags & KEY_DELETION_ALLOWED);
    k->min_decryption = from->min_decryption;
    k->min_encryption = from->min_encryption;
    k->period_s = from->period_s;
    k->configured = MAX(k->configured, from->configured);
}

/* Takes the newer settings. On a tie it takes the stricter value of each, so both sides agree. */
static void synchronize_settings(struct key_state *k, const struct key_state *other)
{
    if (other->configured > k->configured) {
        take_settings(k, other);
        k->min_available = other->min_available;
    } else if (other->configured == k->configured) {
        k->flags &= other->flags | ~(unsigned)KEY_DELETION_ALLOWED;
        k->min_decryption = MAX(k->min_decryption, other->min_decryption);
        k->min_encryption = MAX(k->min_encryption, other->min_encryption);
        k->min_available = MAX(k->min_available, other->min_available);
        if (k->period_s == 0 || (other->period_s != 0 && other->period_s < k->period_s)) {
            k->period_s = other->period_s;
        }
    }
}

static void merge_settings(struct key_state *k,
                           const struct key_state *incoming,
                           enum stored_operation operation)
{
    if (operation == STORED_SYNCHRONIZE) {
        synchronize_settings(k, incoming);
        return;
    }
    if (operation == STORED_CLONE) {
        take_settings(k, incoming);
    }
    if (MAX(incoming->min_available, 1) < k->min_available) {
        k->min_available = incoming->min_available;
        k->min_decryption = MIN(k->min_decryption, incoming->min_decryption);
        k->configured++;
    }
}

enum err key_state_merge(const struct key_state *own,
                         const struct key_state *incoming,
                         enum stored_operation operation,
                         struct buf *out)
{
    struct key_state k = *own;
    if (memcmp(own->instance, incoming->instance, ID_SIZE) != 0) {
        return ERR_CONFLICT;
    }
    if (!key_state_is_usable(incoming)) {
        return key_state_encode(own, out);
    }
    k.flags &= incoming->flags | ~(unsigned)KEY_LACKS_HMAC;
    k.flags &= ~(unsigned)(KEY_DELETING | KEY_IMPORTING | KEY_RETURNING);
    k.latest = MAX(own->latest, incoming->latest);
    if (k.context_since == 0) { /* no setting: it belongs to the versions, and arrives with them */
        k.context_since = incoming->context_since;
    }
    k.rotated_s = MAX(own->rotated_s, incoming->rotated_s);
    merge_settings(&k, incoming, operation);
    key_state_fit_minimums(&k);
    const uint32_t available = MAX(k.min_available, 1);
    k.oldest = MIN(k.oldest, available);
    if (k.latest - k.oldest >= KEY_VERSIONS_MAX) {
        return ERR_FULL;
    }
    k.created = bytes_of(NULL, 0);
    TRY(key_state_encode(&k, out));
    for (uint32_t v = k.oldest; v <= k.latest; v++) {
        uint8_t stamp[sizeof(uint64_t)];
        const uint64_t known_s = key_state_created(own, v);
        put_u64(stamp, known_s != 0 ? known_s : key_state_created(incoming, v));
        TRY(buf_append(out, bytes_of(stamp, sizeof stamp), STORED_VALUE_MAX));
    }
    return ERR_OK;
}

/* -- conflicts -- */

void key_conflict_init(const char *name,
                       const struct key_state *incoming,
                       const uint8_t *fingerprint,
                       struct key_conflict *out)
{
    static const char domain[] = "ringkeep/1/named-conflict";
    uint8_t hash[DIGEST_SIZE], id[ID_SIZE];
    char tag[9];
    const struct bytes parts[] = { bytes_of(domain, sizeof domain),
                                   bytes_of(incoming->instance, ID_SIZE),
                                   bytes_of(fingerprint, STORED_FINGERPRINT) };
    digest_sha256(parts, fingerprint != NULL ? 3 : 2, hash);
    (void)snprintf(out->name, sizeof out->name, "%.*s" KEY_CONFLICT_MARK "%s",
                   (int)KEY_CONFLICT_STEM, name, hex_from(bytes_of(hash + ID_SIZE, 4), tag));
    out->state = *incoming;
    out->state.period_s = 0; /* a scheduled rotation would cause the next conflict */
    memcpy(out->state.instance, hash, ID_SIZE);
    memset(out->state.adopted, 0, ID_SIZE);
    memset(out->state.adopted_public, 0, ID_SIZE);
    if ((incoming->flags & KEY_IS_PAIR) != 0 && !key_part_id(incoming, 1, KEY_PART_PUBLIC, id)) {
        /* Mark version 1 as adopted, because only an adopted key may lack its public key. */
        key_part_derive_id(hash, 1, KEY_PART_KEY, out->state.adopted);
    }
}

void key_former_init(const char *name, const struct key_state *former, struct key_conflict *out)
{
    char tag[9];
    (void)snprintf(out->name, sizeof out->name, "%.*s" KEY_FORMER_MARK "%s", (int)KEY_CONFLICT_STEM,
                   name, hex_from(bytes_of(former->instance, 4), tag));
    out->state = *former;
    out->state.period_s = 0;
}

bool key_conflict_is_copy(const char *name, const char *candidate)
{
    const size_t stem = strnlen(name, KEY_CONFLICT_STEM);
    return strncmp(name, candidate, stem) == 0 &&
           (strncmp(candidate + stem, KEY_CONFLICT_MARK, sizeof KEY_CONFLICT_MARK - 1) == 0 ||
            strncmp(candidate + stem, KEY_FORMER_MARK, sizeof KEY_FORMER_MARK - 1) == 0);
}

void key_conflict_rename(const struct key_conflict *c,
                         uint32_t version,
                         enum key_part part,
                         struct key_rename *out)
{
    memset(out, 0, sizeof *out);
    key_part_derive_id(c->state.instance, version, part, out->object_id);
    key_part_derive_id(c->state.instance, version, part == KEY_PART_PUBLIC ? KEY_PART_KEY : part,
                       out->cka_id);
    key_part_label(c->name, version, part, out->label);
}

enum err key_rename_apply(const struct key_rename *r, struct buf *attributes)
{
    char hex[2 * ID_SIZE + 1];
    const bool copyable = template_bool_or(buf_bytes(attributes), CKA_COPYABLE, true);
    const uint64_t class = template_u64_or(buf_bytes(attributes), CKA_CLASS, CKO_DATA);
    if (!copyable || class == CKO_DATA || module_owns_id(r->object_id)) {
        return ERR_PROHIBITED;
    }
    TRY(template_put(attributes, CKA_LABEL,
                     bytes_of(r->label, strnlen(r->label, sizeof r->label))));
    TRY(template_put(attributes, CKA_ID, bytes_of(r->cka_id, ID_SIZE)));
    return template_put(attributes, CKA_UNIQUE_ID,
                        bytes_of_text(hex_from(bytes_of(r->object_id, ID_SIZE), hex)));
}

enum err key_choices_add(struct buf *choices, struct key_choice choice)
{
    uint8_t item[ID_SIZE + sizeof *choice.rename + RESTRICTION_CHANGE_SIZE];
    size_t size = ID_SIZE;
    memcpy(item, choice.id, ID_SIZE);
    if (choice.rename != NULL) {
        memcpy(item + size, choice.rename, sizeof *choice.rename);
        size += sizeof *choice.rename;
    }
    if (choice.min_state.flags != 0) {
        size += restriction_min_encode(choice.min_state, item + size).size;
    }
    return container_list_add(choices, bytes_of(item, size));
}

enum err key_choices_next(struct bytes *choices, struct key_choice *out)
{
    _Static_assert(sizeof *out->rename > RESTRICTION_CHANGE_SIZE, "the size tells them apart");
    struct bytes item;
    size_t at = ID_SIZE;
    REQUIRE(choices->size > 0, ERR_NOTFOUND);
    REQUIRE(container_list_next(choices, &item) && item.size >= ID_SIZE, ERR_MALFORMED);
    *out = (struct key_choice){ .id = item.data };
    if (item.size - at >= sizeof *out->rename) {
        out->rename = (const void *)(item.data + at);
        at += sizeof *out->rename;
    }
    return restriction_min_decode(bytes_of(item.data + at, item.size - at), &out->min_state);
}

enum err key_choices_find(struct bytes choices, const uint8_t id[ID_SIZE], struct key_choice *out)
{
    *out = (struct key_choice){ .id = id };
    for (bool found = choices.size == 0; !found; found = id_equal(out->id, id)) {
        TRY(key_choices_next(&choices, out));
    }
    return ERR_OK;
}

size_t key_choices_batch(const struct key_choice *choices, size_t count)
{
    size_t limit = LIMIT_CONTAINER_OBJECTS, n = 0;
    for (; n < count; n++) {
        if (choices[n].rename != NULL) {
            limit = CONTAINER_RENAMES;
        } else if (choices[n].min_state.flags != 0 && limit > CONTAINER_STATES) {
            limit = CONTAINER_STATES;
        }
        if (n >= limit) {
            break;
        }
    }
    return n;
}
