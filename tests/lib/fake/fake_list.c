/* SPDX-License-Identifier: Apache-2.0 */
/* The behavior of fake cores that depends on fake_cluster.release_1
 * (tests/lib/fake/fake_cluster.h). */
#include <assert.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "tests/lib/fake/fake_cluster.h"

void fake_member_sign(struct fake_member *m, struct Ringkeep__Reply *reply, uint8_t *buffer)
{
    const struct fake_cluster *c = m->cluster;
    if (!c->release_1) {
        const enum err e = envelope_identities_sign(wire_bytes(reply->identities), c->cluster_id,
                                                    m->id_private, buffer);
        assert(e == ERR_OK);
        reply->has_data = 1;
        reply->data = wire_array(buffer, ENVELOPE_IDENTITIES_SIGNATURE);
    }
}

unsigned fake_cluster_login_command(const struct fake_cluster *c)
{
    return c->release_1 ? (unsigned)ENVELOPE_LOGIN : (unsigned)ENVELOPE_ENTER;
}
