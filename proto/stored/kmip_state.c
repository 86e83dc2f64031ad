/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the names and the state in a KMIP record, and orders two records of one object. */
#include "proto/stored/kmip_state.h"

#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kind.h"

/* A record may have the name `kmip` too, but its label tells it apart. */
bool kmip_is_value(struct bytes attributes)
{
    const uint64_t class = template_u64_or(attributes, CKA_CLASS, CKO_SECRET_KEY);
    const struct bytes application = template_value_or_empty(attributes, CKA_APPLICATION);
    const struct bytes label = template_value_or_empty(attributes, CKA_LABEL);
    const bool modifiable = template_bool_or(attributes, CKA_MODIFIABLE, true);
    return class == CKO_DATA && bytes_equal(application, bytes_of_text(KMIP_APPLICATION)) &&
           !modifiable && !bytes_start_with(label, STORED_LABEL_PREFIX);
}

void kmip_state_id(const uint8_t subject[ID_SIZE], uint8_t out[ID_SIZE])
{
    char hex[2 * ID_SIZE + 1];
    stored_record_id(bytes_of_text(stored_row(STORED_KMIP_STATE)->space),
                     bytes_of_text(hex_from(bytes_of(subject, ID_SIZE), hex)), out);
}

struct bytes kmip_state_attributes(struct bytes value)
{
    struct ttlv all;
    if (ttlv_check(value) && ttlv_next(&value, &all) && all.type == TTLV_STRUCTURE) {
        return all.value;
    }
    return bytes_of(NULL, 0);
}

struct ttlv kmip_state_value(struct bytes attributes, const char *name)
{
    for (struct ttlv t; ttlv_next(&attributes, &t);) {
        if (bytes_equal(ttlv_find(t, TAG_ATTRIBUTE_NAME).value, bytes_of_text(name))) {
            return ttlv_find(t, TAG_ATTRIBUTE_VALUE);
        }
    }
    return (struct ttlv){ 0 };
}

static bool has_passed(struct bytes attributes, const char *name, uint64_t now_s)
{
    const struct ttlv date = kmip_state_value(attributes, name);
    return date.tag != 0 && (int64_t)ttlv_number(date) <= (int64_t)now_s;
}

enum kmip_stage kmip_state_at(struct bytes attributes, uint64_t now_s)
{
    if (kmip_state_value(attributes, "Compromise Date").tag != 0) {
        return KMIP_COMPROMISED;
    }
    if (kmip_state_value(attributes, "Revocation Reason").tag != 0 ||
        has_passed(attributes, "Deactivation Date", now_s)) {
        return KMIP_DEACTIVATED;
    }
    /* The gateway that activated the object may have a clock that is ahead of ours. */
    const uint64_t changed_s = ttlv_number(kmip_state_value(attributes, "Last Change Date"));
    const bool active =
        has_passed(attributes, "Activation Date", changed_s > now_s ? changed_s : now_s);
    return active ? KMIP_ACTIVE : KMIP_PRE_ACTIVE;
}

bool kmip_state_next_claim(struct bytes *attributes, char name[KMIP_STATE_CLAIM])
{
    for (struct ttlv t; ttlv_next(attributes, &t);) {
        const struct bytes kind = ttlv_find(t, TAG_ATTRIBUTE_NAME).value;
        const struct ttlv value = ttlv_find(t, TAG_ATTRIBUTE_VALUE);
        const bool is_id = bytes_equal(kind, bytes_of_text(KMIP_STATE_IMPORTED_ID));
        const bool is_name = bytes_equal(kind, bytes_of_text("Name")) ||
                             bytes_equal(kind, bytes_of_text(KMIP_STATE_NEXT_NAME));
        struct bytes text;
        if (is_id) {
            text = value.value;
        } else {
            text = ttlv_find(value, TAG_NAME_VALUE).value;
        }
        const char *suffix = is_id ? KMIP_STATE_ID_SUFFIX : "";
        if ((is_id || is_name) && text.size > 0 && text.size + strlen(suffix) < KMIP_STATE_CLAIM) {
            bytes_copy(name, text);
            memcpy(name + text.size, suffix, strlen(suffix) + 1);
            return true;
        }
    }
    return false;
}

#define OWN_SUFFIX "@1" /* no client can choose a name that ends like a version */
#define HEX_SIZE ((size_t)2 * ID_SIZE)
#define TYPE_PUBLIC_KEY 3u

void kmip_state_own_claim(enum stored_kind kind,
                          const char *name,
                          struct bytes owner,
                          char out[KMIP_STATE_CLAIM])
{
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(stored_row(kind)->space), bytes_of_text(name), id);
    (void)hex_from(bytes_of(id, ID_SIZE), out);
    out[HEX_SIZE] = '/';
    stored_record_id(bytes_of_text(KMIP_STATE_OWNER), owner, id);
    (void)hex_from(bytes_of(id, ID_SIZE), out + HEX_SIZE + 1);
    memcpy(out + 2 * HEX_SIZE + 1, OWN_SUFFIX, sizeof OWN_SUFFIX);
}

bool kmip_state_common_claim(const char *own, uint8_t out[ID_SIZE])
{
    char hex[HEX_SIZE + 1] = "";
    if (strlen(own) != 2 * HEX_SIZE + sizeof OWN_SUFFIX || own[HEX_SIZE] != '/' ||
        strcmp(own + 2 * HEX_SIZE + 1, OWN_SUFFIX) != 0) {
        return false;
    }
    memcpy(hex, own, HEX_SIZE);
    return hex_to(hex, out, ID_SIZE) == ERR_OK;
}

bool kmip_state_is_own_claim(const char *name, const uint8_t common[ID_SIZE])
{
    uint8_t id[ID_SIZE];
    return kmip_state_common_claim(name, id) && id_equal(id, common);
}

static bool is_identifier(const char *name)
{
    const char *slash = strrchr(name, '/');
    return slash != NULL && strcmp(slash, KMIP_STATE_ID_SUFFIX) == 0;
}

bool kmip_claims_next(struct kmip_claims *i)
{
    if (i->kind != STORED_KMIP_NAME && i->kind != STORED_KMIP_PUBLIC_NAME) { /* the first call */
        i->owner = kmip_state_value(i->attributes, KMIP_STATE_OWNER).value;
        i->is_public =
            ttlv_number(kmip_state_value(i->attributes, "Object Type")) == TYPE_PUBLIC_KEY;
    }
    if (i->own_follows) {
        i->own_follows = false;
        kmip_state_own_claim(i->kind, i->name, i->owner, i->name);
        return true;
    }
    i->own_follows = kmip_state_next_claim(&i->attributes, i->name);
    i->kind = i->is_public && !is_identifier(i->name) ? STORED_KMIP_PUBLIC_NAME : STORED_KMIP_NAME;
    return i->own_follows;
}

struct bytes kmip_claim_holder(struct bytes value)
{
    const bool valid = value.size == ID_SIZE || value.size == KMIP_SHARED_CLAIM;
    return bytes_of(value.data, valid ? ID_SIZE : 0);
}

bool kmip_state_claims(struct bytes attributes, const char *name)
{
    uint8_t common[ID_SIZE];
    const bool is_own = kmip_state_common_claim(name, common);
    for (struct kmip_claims i = { .attributes = attributes }; kmip_claims_next(&i);) {
        if (strcmp(i.name, name) == 0) {
            return true;
        }
        i.own_follows = i.own_follows && is_own; /* saves two hashes */
    }
    return false;
}

static struct ttlv value_of(struct bytes record, const char *name)
{
    return kmip_state_value(kmip_state_attributes(record), name);
}

int kmip_state_compare_stages(struct bytes a, struct bytes b)
{
    static const char *const stages[] = { "Compromise Date", "Revocation Reason",
                                          "Activation Date" };
    for (size_t i = 0; i < sizeof stages / sizeof stages[0]; i++) {
        const int order = (value_of(a, stages[i]).tag != 0) - (value_of(b, stages[i]).tag != 0);
        if (order != 0) {
            return order;
        }
    }
    return 0;
}

int kmip_state_compare(struct bytes a, struct bytes b)
{
    const int order = kmip_state_compare_stages(a, b);
    if (order != 0) {
        return order;
    }
    const uint64_t a_s = ttlv_number(value_of(a, "Last Change Date"));
    const uint64_t b_s = ttlv_number(value_of(b, "Last Change Date"));
    return (a_s > b_s) - (a_s < b_s);
}

bool kmip_state_may_follow(struct bytes before, struct bytes after)
{
    static const char *const fixed[] = { "Object Type", "Cryptographic Algorithm",
                                         "Cryptographic Length", "Cryptographic Usage Mask",
                                         KMIP_STATE_IMPORTED_ID };
    for (size_t i = 0; i < sizeof fixed / sizeof fixed[0]; i++) {
        const struct ttlv was = value_of(before, fixed[i]);
        if (was.tag != 0 && !bytes_equal(was.value, value_of(after, fixed[i]).value)) {
            return false;
        }
    }
    if (value_of(before, KMIP_STATE_OWNER).tag != 0 && value_of(after, KMIP_STATE_OWNER).tag == 0) {
        return false;
    }
    const bool compromised = value_of(after, "Compromise Date").tag != 0;
    if (value_of(before, "Compromise Date").tag != 0) {
        return compromised;
    }
    return compromised || value_of(before, "Revocation Reason").tag == 0 ||
           value_of(after, "Revocation Reason").tag != 0;
}
