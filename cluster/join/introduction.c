/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a packed PeerIntroduction into the row of the member that it proves. */
#include "cluster/join/introduction.h"

#include <string.h>

#include "keyring/store/newer_member.h"
#include "peer.pb-c.h"
#include "proto/frame.h"
#include "proto/wire.h"

enum err introduction_read(struct bytes packed, struct bytes membership, struct directory_row *out)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    TRY(message_unpack_lenient(&ringkeep__peer_introduction__descriptor, packed, &arena, &message));
    const Ringkeep__PeerIntroduction *m = message;
    memset(out, 0, sizeof *out); /* rows are compared as bytes */
    REQUIRE(directory_read_join(m->member, out) && out->raft_id != 0, ERR_MALFORMED);
    out->introduced = true;
    const struct newer_member claim = { out->member_id, out->spki_hash, wire_bytes(m->history),
                                        wire_bytes(m->signature) };
    return newer_member_check(membership, &claim);
}
