/* SPDX-License-Identifier: Apache-2.0 */
/* Samples of the commands that say what `status` watches. */
#include "command.pb-c.h"
#include "proto/wire.h"
#include "tests/lib/command_samples.h"

void sample_gateway_put(struct buf *out, struct sample *s, unsigned client)
{
    Ringkeep__GatewayPut m = RINGKEEP__GATEWAY_PUT__INIT;
    uint8_t spki[32];
    sample_spki(spki, client);
    m.client = wire_array(spki, sizeof spki);
    sample_command(out, s, RINGKEEP__COMMAND__OP_GATEWAY_PUT, &m);
}

void sample_rotation_put(struct buf *out, struct sample *s, unsigned keyring, uint64_t handle)
{
    Ringkeep__RotationPut m = RINGKEEP__ROTATION_PUT__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'K', keyring);
    m.keyring_id = wire_array(id, sizeof id);
    m.handle = handle;
    m.due_s = s->stamp_s + 3600;
    sample_command(out, s, RINGKEEP__COMMAND__OP_ROTATION_PUT, &m);
}
