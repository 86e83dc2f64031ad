/* SPDX-License-Identifier: Apache-2.0 */
/* Commands of the search index for tests (command_samples.h). */
#include "command.pb-c.h"
#include "proto/key/search.h"
#include "tests/lib/command_samples.h"

void sample_objects_reseal(struct buf *out,
                           struct sample *s,
                           unsigned keyring,
                           unsigned object,
                           uint64_t handle,
                           uint64_t generation)
{
    Ringkeep__ObjectsReseal reseal = RINGKEEP__OBJECTS_RESEAL__INIT;
    Ringkeep__ResealedObject row = RINGKEEP__RESEALED_OBJECT__INIT, *list = &row;
    uint8_t id[ID_SIZE], object_id[ID_SIZE];
    sample_id(id, 'K', keyring);
    sample_id(object_id, 'O', object);
    row.object_id = (ProtobufCBinaryData){ ID_SIZE, object_id };
    row.handle = handle;
    row.generation = generation;
    row.has_tags = s->tags != NULL;
    row.tags = (ProtobufCBinaryData){ SEARCH_TAGS, (uint8_t *)(uintptr_t)s->tags };
    reseal.keyring_id = (ProtobufCBinaryData){ ID_SIZE, id };
    reseal.n_objects = object != 0;
    reseal.objects = &list;
    sample_command(out, s, RINGKEEP__COMMAND__OP_OBJECTS_RESEAL, &reseal);
}
