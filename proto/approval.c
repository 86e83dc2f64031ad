/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes, validates and matches approval rules. */
#include "proto/approval.h"

#include <string.h>

#include "base/codec.h"

#define RULE_HEAD 64u
#define APPROVER_HEAD (DIGEST_SIZE + 1u)
_Static_assert(RULE_HEAD + LIMIT_APPROVERS * (APPROVER_HEAD + LIMIT_APPROVER_NAME) +
                       LIMIT_APPROVAL_KEY_NAME ==
                   LIMIT_APPROVAL_RULE,
               "the longest rule");

static const struct approval_operation_row operations[] = {
#define OPERATION(number, name, text, scope) { text, number, APPROVAL_OF_##scope },
#include "proto/table/approval.def"
#undef OPERATION
};

const struct approval_operation_row *approval_operations(size_t *count)
{
    *count = sizeof operations / sizeof operations[0];
    return operations;
}

static const struct approval_operation_row *find_operation(unsigned number)
{
    for (size_t i = 0; i < sizeof operations / sizeof operations[0]; i++) {
        if (operations[i].number == number) {
            return &operations[i];
        }
    }
    return NULL;
}

const char *approval_operation_name(unsigned number)
{
    const struct approval_operation_row *row = find_operation(number);
    if (row == NULL) {
        return "";
    }
    return row->name;
}

char *approval_id(struct bytes text, char out[APPROVAL_ID_TEXT])
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&text, 1, hash);
    return hex_from(bytes_of(hash, ID_SIZE), out);
}

bool approval_same_target(const struct approval_target *a, const struct approval_target *b)
{
    return a->operation == b->operation && id_equal(a->keyring_id, b->keyring_id) &&
           id_equal(a->object_id, b->object_id);
}

bool approver_name_valid(const char *name)
{
    const size_t size =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._@-");
    return size > 0 && size <= LIMIT_APPROVER_NAME && name[size] == '\0';
}

unsigned approval_rule_approver(const struct approval_rule *r, const uint8_t key[DIGEST_SIZE])
{
    unsigned i = 0;
    while (i < r->count && !memory_equal(r->approver[i].key, key, DIGEST_SIZE)) {
        i++;
    }
    return i;
}

size_t approval_rule_encode(const struct approval_rule *r, uint8_t out[LIMIT_APPROVAL_RULE])
{
    const uint8_t key_name_size = (uint8_t)strlen(r->key_name);
    struct byte_writer w = writer_of(out, LIMIT_APPROVAL_RULE);
    write_u8(&w, r->target.operation);
    write_u8(&w, r->need);
    write_u8(&w, r->count);
    write_u8(&w, key_name_size);
    write_u32(&w, r->life_s);
    write_u64(&w, r->version);
    write_bytes(&w, r->target.keyring_id, sizeof r->target.keyring_id);
    write_bytes(&w, r->target.object_id, sizeof r->target.object_id);
    write_bytes(&w, r->recovery, sizeof r->recovery);
    for (unsigned i = 0; i < r->count; i++) {
        const struct bytes name = bytes_of_text(r->approver[i].name);
        write_bytes(&w, r->approver[i].key, DIGEST_SIZE);
        write_u8(&w, (uint8_t)name.size);
        write_span(&w, name);
    }
    write_bytes(&w, r->key_name, key_name_size);
    return LIMIT_APPROVAL_RULE - w.left;
}

static bool target_valid(const struct approval_target *t)
{
    const struct approval_operation_row *row = find_operation(t->operation);
    if (row == NULL) {
        return false;
    }
    if (row->scope == APPROVAL_OF_KEY) {
        return approval_id_is_set(t->keyring_id);
    }
    return !approval_id_is_set(t->object_id) &&
           (row->scope == APPROVAL_OF_KEYRING || !approval_id_is_set(t->keyring_id));
}

/* Appends one approver, whose key and name must be new to the rule. */
static enum err decode_approver(struct byte_reader *in, struct approval_rule *r)
{
    struct approver *a = &r->approver[r->count];
    read_bytes(in, a->key, DIGEST_SIZE);
    const size_t size = read_u8(in);
    if (size > LIMIT_APPROVER_NAME) {
        return ERR_MALFORMED;
    }
    read_bytes(in, a->name, size);
    bool valid = !in->bad && strlen(a->name) == size && approver_name_valid(a->name) &&
                 approval_rule_approver(r, a->key) == r->count;
    for (unsigned i = 0; i < r->count; i++) {
        valid = valid && strcmp(r->approver[i].name, a->name) != 0;
    }
    r->count++;
    REQUIRE(valid, ERR_MALFORMED);
    return ERR_OK;
}

enum err approval_rule_next(struct bytes *list, struct approval_rule *out)
{
    struct byte_reader in = reader_of(*list);
    memset(out, 0, sizeof *out);
    out->target.operation = read_u8(&in);
    out->need = read_u8(&in);
    const unsigned count = read_u8(&in);
    const size_t name_size = read_u8(&in);
    out->life_s = read_u32(&in);
    out->version = read_u64(&in);
    read_bytes(&in, out->target.keyring_id, ID_SIZE);
    read_bytes(&in, out->target.object_id, ID_SIZE);
    read_bytes(&in, out->recovery, ID_SIZE);
    if (in.bad || count > LIMIT_APPROVERS || out->need > count || out->life_s > LIMIT_APPROVAL_S ||
        (count > 0 && (out->need == 0 || out->life_s < LIMIT_APPROVAL_MIN_S)) ||
        !target_valid(&out->target)) {
        return ERR_MALFORMED;
    }
    while (out->count < count) {
        TRY(decode_approver(&in, out));
    }
    read_bytes(&in, out->key_name, name_size);
    if (in.bad || strlen(out->key_name) != name_size ||
        (name_size > 0 && !approval_id_is_set(out->target.object_id))) {
        return ERR_MALFORMED;
    }
    *list = bytes_of(in.at, in.left);
    return ERR_OK;
}

/* -- matching -- */

enum match { MATCH_NONE, MATCH_CLUSTER, MATCH_KEYRING, MATCH_OBJECT, MATCH_NAME, MATCH_VERSION };

static enum match match(const struct approval_rule *rule, const struct approval_target *t)
{
    const uint8_t *id = rule->target.object_id;
    const bool keyring = approval_id_is_set(rule->target.keyring_id),
               named = rule->key_name[0] != '\0';
    if (rule->target.operation != t->operation ||
        (keyring && !id_equal(rule->target.keyring_id, t->keyring_id))) {
        return MATCH_NONE;
    }
    if (!approval_id_is_set(id)) {
        return keyring ? MATCH_KEYRING : MATCH_CLUSTER;
    }
    if (named && id_equal(id, t->aliases.name)) {
        return MATCH_NAME;
    }
    if (named && id_equal(id, t->aliases.version)) {
        return MATCH_VERSION;
    }
    if (id_equal(id, t->object_id) || id_equal(id, t->aliases.inherited)) {
        return MATCH_OBJECT;
    }
    return MATCH_NONE;
}

enum err approval_rule_find(struct bytes list,
                            const struct approval_target *target,
                            struct approval_rule *out)
{
    enum match best = MATCH_NONE;
    while (list.size > 0) {
        struct approval_rule rule;
        TRY(approval_rule_next(&list, &rule));
        const enum match m = match(&rule, target);
        if (m > best && best != MATCH_OBJECT) {
            best = m;
            *out = rule;
        }
    }
    REQUIRE(best != MATCH_NONE, ERR_NOTFOUND);
    return ERR_OK;
}
