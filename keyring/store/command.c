/* SPDX-License-Identifier: Apache-2.0 */
/* Packs Raft log commands, and timestamps them on the leader. Stateless and thread-safe. */
#include "keyring/store/command.h"

#include "command.pb-c.h"
#include "proto/frame.h"
#include "proto/wire.h"

#define FIELDS_PER_VERSION 100u

static void set_origin(Ringkeep__Command *c, const struct command_origin *origin)
{
    if (!bytes_all_zero(bytes_of(origin->recovery_epoch, ID_SIZE))) {
        c->has_recovery_epoch = 1;
        c->recovery_epoch = wire_array(origin->recovery_epoch, ID_SIZE);
    }
    if (!origin->present) {
        return;
    }
    c->has_request_id = 1;
    c->request_id = wire_array(origin->request_id, ID_SIZE);
    c->has_client = 1;
    c->client = wire_array(origin->client, sizeof(origin->client));
    c->has_request_hash = 1;
    c->request_hash = wire_array(origin->request_hash, sizeof(origin->request_hash));
    c->has_base_index = 1;
    c->base_index = origin->base_index;
}

/* Whether `message` has the type of this field of Command's oneof. */
static bool matches_field(unsigned field, const void *message)
{
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field(&ringkeep__command__descriptor, field);
    const ProtobufCMessage *m = message;
    return f != NULL && (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 && m != NULL &&
           m->descriptor == f->descriptor;
}

/* The version follows from the field numbers; see proto/table/command.proto. */
static uint32_t version_of(const Ringkeep__Command *c)
{
    const unsigned top = message_top_field(c);
    if (top < 2 * FIELDS_PER_VERSION) {
        return 1;
    }
    return top / FIELDS_PER_VERSION;
}

enum err command_build(struct buf *out,
                       const struct command_origin *origin,
                       unsigned field,
                       const void *op_message)
{
    Ringkeep__Command c = RINGKEEP__COMMAND__INIT;
    if (!matches_field(field, op_message)) {
        return ERR_USAGE;
    }
    c.stamp_s = 0; /* the leader sets it in command_stamp */
    if (origin != NULL) {
        set_origin(&c, origin);
    }
    c.op_case = (Ringkeep__Command__OpCase)field;
    /* Every arm of the union is a pointer to a message. */
    c.cluster_init = (Ringkeep__ClusterInit *)(uintptr_t)op_message;
    c.version = version_of(&c);
    return message_pack(out, &c, LIMIT_COMMAND);
}

/* Determines why a command cannot be unpacked: either it declares a newer version than its readable
 * part needs, or it is garbage. */
static enum err unpack_error(struct bytes command)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    TRY(message_unpack_lenient(&ringkeep__command__descriptor, command, &arena, &message));
    const Ringkeep__Command *c = message;
    if (c->version > version_of(c)) {
        return ERR_RELEASE;
    }
    return ERR_MALFORMED;
}

enum err command_stamp(struct buf *command, uint64_t stamp_s, uint32_t *version)
{
    MESSAGE_SCOPED *arena = NULL;
    BUF_SCOPED fresh = { 0 };
    void *message = NULL;
    if (command->size > LIMIT_COMMAND) {
        return ERR_TOO_LARGE;
    }
    const struct bytes given = buf_bytes(command);
    const enum err e = message_unpack(&ringkeep__command__descriptor, given, &arena, &message);
    if (e != ERR_OK) {
        if (e != ERR_MALFORMED) {
            return e;
        }
        return unpack_error(given);
    }
    Ringkeep__Command *c = message;
    if (c->op_case == RINGKEEP__COMMAND__OP__NOT_SET) {
        return ERR_MALFORMED;
    }
    c->version = version_of(c);
    c->stamp_s = stamp_s;
    TRY(message_pack(&fresh, c, LIMIT_COMMAND));
    const struct buf old = *command;
    *command = fresh;
    fresh = old;
    *version = c->version;
    return ERR_OK;
}

static Ringkeep__Command__OpCase op_of(struct bytes command)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (message_unpack(&ringkeep__command__descriptor, command, &arena, &message) != ERR_OK) {
        return RINGKEEP__COMMAND__OP__NOT_SET;
    }
    return ((const Ringkeep__Command *)message)->op_case;
}

static bool change_grows(struct bytes command)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    size_t added = 0, removed = 0;
    if (message_unpack(&ringkeep__command__descriptor, command, &arena, &message) != ERR_OK) {
        return true;
    }
    const Ringkeep__ObjectsChange *m = ((const Ringkeep__Command *)message)->objects_change;
    for (size_t i = 0; i < m->n_steps; i++) {
        switch ((unsigned)m->steps[i]->kind_case) {
            case RINGKEEP__OBJECT_STEP__KIND_CREATE: added += m->steps[i]->create->n_objects; break;
            case RINGKEEP__OBJECT_STEP__KIND_INSERT: added += m->steps[i]->insert->n_objects; break;
            case RINGKEEP__OBJECT_STEP__KIND_RESTORE: added++; break;
            case RINGKEEP__OBJECT_STEP__KIND_DESTROY: removed++; break;
            default: break;
        }
    }
    return added > removed;
}

/* RestoreRows is exempt: it fills an empty store, and the backup of a full cluster must restore. */
bool command_grows(struct bytes command)
{
    const Ringkeep__Command__OpCase op = op_of(command);
    if (op == RINGKEEP__COMMAND__OP_OBJECTS_CHANGE) {
        return change_grows(command);
    }
    return op == RINGKEEP__COMMAND__OP_OBJECTS_CREATE ||
           op == RINGKEEP__COMMAND__OP_OBJECTS_INSERT ||
           op == RINGKEEP__COMMAND__OP_OBJECT_RESTORE || op == RINGKEEP__COMMAND__OP_KEYRING_STAGE;
}

bool command_creates_cluster(struct bytes command)
{
    return op_of(command) == RINGKEEP__COMMAND__OP_CLUSTER_INIT;
}
