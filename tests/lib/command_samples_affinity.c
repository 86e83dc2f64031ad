/* SPDX-License-Identifier: Apache-2.0 */
/* Sample log commands for affinity groups. */
#include "tests/lib/command_samples.h"

#include <stdio.h>

#include "proto/wire.h"
#include "command.pb-c.h"

void sample_affinity_put(struct buf *out, struct sample *s, const char *name)
{
    Ringkeep__AffinityPut put = RINGKEEP__AFFINITY_PUT__INIT;
    put.name = (char *)(uintptr_t)name;
    sample_command(out, s, RINGKEEP__COMMAND__OP_AFFINITY_PUT, &put);
}

void sample_affinity_rename(struct buf *out, struct sample *s, uint64_t affinity, const char *name)
{
    Ringkeep__AffinityRename rename = RINGKEEP__AFFINITY_RENAME__INIT;
    rename.affinity = affinity;
    rename.name = (char *)(uintptr_t)name;
    sample_command(out, s, RINGKEEP__COMMAND__OP_AFFINITY_RENAME, &rename);
}

void sample_affinity_delete(struct buf *out, struct sample *s, uint64_t affinity)
{
    Ringkeep__AffinityDelete gone = RINGKEEP__AFFINITY_DELETE__INIT;
    gone.affinity = affinity;
    sample_command(out, s, RINGKEEP__COMMAND__OP_AFFINITY_DELETE, &gone);
}

void sample_affinity_add(
    struct buf *out, struct sample *s, uint64_t affinity, unsigned member, bool standby)
{
    Ringkeep__AffinityAdd add = RINGKEEP__AFFINITY_ADD__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'M', member);
    add.affinity = affinity;
    add.member_id = wire_array(id, ID_SIZE);
    add.standby = standby;
    sample_command(out, s, RINGKEEP__COMMAND__OP_AFFINITY_ADD, &add);
}

void sample_affinity_remove(struct buf *out, struct sample *s, uint64_t affinity, unsigned member)
{
    Ringkeep__AffinityRemove remove = RINGKEEP__AFFINITY_REMOVE__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'M', member);
    remove.affinity = affinity;
    remove.member_id = wire_array(id, ID_SIZE);
    sample_command(out, s, RINGKEEP__COMMAND__OP_AFFINITY_REMOVE, &remove);
}

void sample_client_affinity(struct buf *out, struct sample *s, unsigned client, uint64_t affinity)
{
    Ringkeep__ClientAffinity prefers = RINGKEEP__CLIENT_AFFINITY__INIT;
    uint8_t spki[32];
    sample_spki(spki, client);
    prefers.spki_hash = wire_array(spki, sizeof(spki));
    prefers.affinity = affinity;
    sample_command(out, s, RINGKEEP__COMMAND__OP_CLIENT_AFFINITY, &prefers);
}
