/* SPDX-License-Identifier: Apache-2.0 */
/* Follows a membership history from the stored list. One signature for each list suffices, since
 * its signer is trusted as a peer itself. */
#include "keyring/store/newer_member.h"

#include <string.h>

#include "base/crypt/crypt.h"
#include "proto/history.h"
#include "sks/blob.h"

enum err newer_member_check(struct bytes membership, const struct newer_member *m)
{
    struct blob_membership_header h;
    struct blob_membership_row row;
    uint8_t text[HISTORY_PEER_KEY_TEXT];
    TRY(blob_membership_parse(membership, &h));
    struct history_walk w = { .cluster_id = h.cluster_id,
                              .history = m->history,
                              .one_signer = true };
    struct envelope_identities *known = &w.anchor.identities;
    known->membership_version = h.version;
    for (unsigned i = 0; i < h.count; i++) {
        blob_membership_row(membership, i, &row);
        REQUIRE(!id_equal(row.member_id, m->member_id), ERR_IDENTITY);
        if (row.state == BLOB_MEMBERSHIP_ACTIVE) {
            struct envelope_identity *signer = &known->row[known->count++];
            memcpy(signer->member_id, row.member_id, ID_SIZE);
            memcpy(signer->id_pub, row.id_pub, sizeof signer->id_pub);
        }
    }
    history_follow(&w);
    const struct envelope_identity *listed =
        envelope_identities_find(&w.end.identities, m->member_id);
    REQUIRE(listed != NULL && !envelope_is_recovery(m->member_id) &&
                m->signature.size == HISTORY_PEER_KEY_SIGNATURE,
            ERR_IDENTITY);
    return ed25519_verify(listed->id_pub,
                          history_peer_key_text(h.cluster_id, m->member_id, m->spki_hash, text),
                          m->signature.data);
}
