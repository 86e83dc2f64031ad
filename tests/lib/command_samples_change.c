/* SPDX-License-Identifier: Apache-2.0 */
/* The parts are packed ObjectsChange messages, which unpack as one. */
#include "tests/lib/command_samples_change.h"

#include <stdlib.h>

#include "command.pb-c.h"
#include "proto/frame.h"
#include "proto/wire.h"

static void must(enum err e)
{
    if (e != ERR_OK) {
        abort();
    }
}

static void add(struct buf *parts, Ringkeep__ObjectsChange m)
{
    BUF_SCOPED packed = { 0 };
    m.base.descriptor = &ringkeep__objects_change__descriptor;
    must(message_pack(&packed, &m, LIMIT_COMMAND));
    must(buf_append(parts, buf_bytes(&packed), LIMIT_COMMAND));
}

void sample_step(struct buf *parts, const struct buf *command)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__ObjectStep step = RINGKEEP__OBJECT_STEP__INIT, *list = &step;
    void *message = NULL;
    must(message_unpack(&ringkeep__command__descriptor, buf_bytes(command), &arena, &message));
    const Ringkeep__Command *c = message;
    step.kind_case = (Ringkeep__ObjectStep__KindCase)c->op_case;
    step.create = c->objects_create;
    add(parts, (Ringkeep__ObjectsChange){ .n_steps = 1, .steps = &list });
}

void sample_guard(struct buf *parts, unsigned object, uint64_t handle, uint64_t generation)
{
    Ringkeep__ObjectGuard guard = RINGKEEP__OBJECT_GUARD__INIT, *list = &guard;
    uint8_t id[ID_SIZE];
    sample_id(id, 'O', object);
    guard.object_id = wire_array(id, ID_SIZE);
    guard.handle = handle;
    guard.generation = generation;
    add(parts, (Ringkeep__ObjectsChange){ .n_guards = 1, .guards = &list });
}

void sample_tag_guard(struct buf *parts, struct bytes tag)
{
    Ringkeep__TagGuard guard = RINGKEEP__TAG_GUARD__INIT, *list = &guard;
    guard.tag = wire_data(tag);
    add(parts, (Ringkeep__ObjectsChange){ .n_tags = 1, .tags = &list });
}

void sample_objects_change(struct buf *out, struct sample *s, unsigned keyring, struct buf *parts)
{
    MESSAGE_SCOPED *arena = NULL;
    uint8_t keyring_id[ID_SIZE], id[ID_SIZE];
    void *m = NULL;
    sample_id(keyring_id, 'K', keyring);
    sample_id(id, 'O', 1);
    add(parts, (Ringkeep__ObjectsChange){ .keyring_id = wire_array(keyring_id, ID_SIZE),
                                          .has_reported = 1,
                                          .reported = wire_array(id, ID_SIZE) });
    must(message_unpack(&ringkeep__objects_change__descriptor, buf_bytes(parts), &arena, &m));
    sample_command(out, s, RINGKEEP__COMMAND__OP_OBJECTS_CHANGE, m);
    buf_drop(parts);
}
