/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies the commands that revoke a key, attribute or right, and whether they affect a keyring
 * whose keys are used under leases. */
#include "keyring/apply/revocation.h"

#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "proto/policy.h"

/* For REVOKES_IN_ONE_KEYRING, the command's first field must be the keyring's id. */
static enum revocation_scope scope_of(unsigned field)
{
    static const struct {
        unsigned field;
        enum revocation_scope scope;
    } rows[] = {
        { RINGKEEP__COMMAND__OP_OBJECT_DESTROY, REVOKES_IN_ONE_KEYRING },
        { RINGKEEP__COMMAND__OP_OBJECT_UPDATE, REVOKES_IN_ONE_KEYRING },
        { RINGKEEP__COMMAND__OP_KEYRING_PUT, REVOKES_IN_ONE_KEYRING },
        { RINGKEEP__COMMAND__OP_KEYRING_RESET, REVOKES_IN_ONE_KEYRING },
        { RINGKEEP__COMMAND__OP_KEYRING_DELETE, REVOKES_IN_ONE_KEYRING },
        { RINGKEEP__COMMAND__OP_KEYRING_SOFT_DELETE, REVOKES_IN_ONE_KEYRING },
        { RINGKEEP__COMMAND__OP_UNASSIGN, REVOKES_IN_ONE_KEYRING },
        { RINGKEEP__COMMAND__OP_CLIENT_REVOKE, REVOKES_IN_ANY_KEYRING },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].field == field) {
            return rows[i].scope;
        }
    }
    return REVOKES_NOTHING;
}

static enum err find_leased_keyring(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    bool *leased = arg;
    (void)key;
    *leased = *leased || row->strict == POLICY_STRICT_LEASE;
    REQUIRE(!*leased, ERR_NOTFOUND);
    return ERR_OK;
}

bool revocation_replaces(const struct Ringkeep__ObjectsCreate *create)
{
    const Ringkeep__ObjectCondition *c = create->condition;
    if (c == NULL || c->handle == 0 || create->n_objects != 1) {
        return false;
    }
    const ProtobufCBinaryData id = create->objects[0]->object_id;
    return bytes_equal(bytes_of(id.data, id.len), bytes_of(c->object_id.data, c->object_id.len));
}

static bool replaces(unsigned field, const void *op_message)
{
    return field == RINGKEEP__COMMAND__OP_OBJECTS_CREATE && revocation_replaces(op_message);
}

/* A change without steps may return the outcome of one that revoked something. */
static bool change_revokes(const Ringkeep__ObjectsChange *m)
{
    for (size_t i = 0; i < m->n_steps; i++) {
        const unsigned field = m->steps[i]->kind_case;
        if (scope_of(field) != REVOKES_NOTHING || replaces(field, m->steps[i]->create)) {
            return true;
        }
    }
    return m->n_steps == 0;
}

struct revocation_target revocation_of_command(unsigned field, const void *op_message)
{
    struct revocation_target t = { .scope = scope_of(field) };
    const ProtobufCMessage *m = op_message;
    ProtobufCBinaryData id;
    if (replaces(field, op_message) ||
        (field == RINGKEEP__COMMAND__OP_OBJECTS_CHANGE && change_revokes(op_message))) {
        t.scope = REVOKES_IN_ONE_KEYRING;
    }
    if (t.scope == REVOKES_IN_ONE_KEYRING) {
        memcpy(&id, (const uint8_t *)m + m->descriptor->fields[0].offset, sizeof id);
        if (id.len == ID_SIZE) {
            memcpy(t.keyring_id, id.data, ID_SIZE);
        } else {
            t.scope = REVOKES_NOTHING; /* apply refuses the malformed command */
        }
    }
    return t;
}

bool revocation_concerns_leases(const struct store_view *v,
                                const struct revocation_target *t,
                                bool absent)
{
    struct query_uses uses;
    bool leased = false;
    if (t->scope == REVOKES_IN_ANY_KEYRING) {
        const enum err e = query_each_keyring(v, bytes_of(NULL, 0), find_leased_keyring, &leased);
        return leased || e != ERR_OK;
    }
    if (t->scope == REVOKES_NOTHING) {
        return false;
    }
    const enum err e = query_uses(v, t->keyring_id, &uses);
    if (e == ERR_NOTFOUND) {
        return absent;
    }
    return e != ERR_OK || uses.strict == POLICY_STRICT_LEASE;
}
