/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the introduction of a joiner to a member whose list has only the founder. */
#include <string.h>

#include "cluster/join/introduction.h"
#include "cluster/limits.h"
#include "peer.pb-c.h"
#include "proto/frame.h"
#include "proto/history.h"
#include "proto/wire.h"
#include "sks/blob.h"
#include "tests/fuzz/fuzz.h"

enum { VERSION_AT = 40, COUNT_AT = 52, TAIL = 24 + BLOB_TAG };

static const uint8_t cluster[ID_SIZE], founder[ID_SIZE] = { 1 };
static const uint8_t founder_key[32] = { 1 }, joiner_key[32] = { 2 };
static const struct directory_row joiner = { .member_id = { 2 },
                                             .spki_hash = { 3 },
                                             .has_uuid = true,
                                             .raft_id = 4,
                                             .name = "m2",
                                             .peer_address = "m2:1793" };

static struct bytes stored_list(void)
{
    static uint8_t list[BLOB_MEMBERSHIP_HEADER + BLOB_MEMBERSHIP_ROW + TAIL];
    struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_ACTIVE, .suite = BLOB_SUITE };
    if (list[COUNT_AT] == 0) {
        memcpy(row.member_id, founder, ID_SIZE);
        fuzz_must(ed25519_public(founder_key, row.id_pub) == ERR_OK, "a key is made");
        blob_prefix_write(BLOB_MEMBERSHIP, list);
        put_u64(list + VERSION_AT, 1);
        list[COUNT_AT] = 1;
        blob_membership_row_write(&row, list + BLOB_MEMBERSHIP_HEADER);
    }
    return bytes_of(list, sizeof list);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct directory_row row;
    if (introduction_read(bytes_of(data, size), stored_list(), &row) != ERR_OK) {
        return 0;
    }
    fuzz_must(id_equal(row.member_id, joiner.member_id) &&
                  memcmp(row.spki_hash, joiner.spki_hash, X509_SPKI_HASH) == 0,
              "only the signed member and key are accepted");
    fuzz_must(row.introduced && row.raft_id != 0, "the row is marked, and has a Raft id");
    return 0;
}

static enum err write_history(const uint8_t signer[32], struct buf *out)
{
    struct envelope_identities list = { .membership_version = 2, .count = 2 };
    uint8_t encoded[ENVELOPE_IDENTITIES_MAX], signature[ENVELOPE_IDENTITIES_SIGNATURE];
    memcpy(list.row[0].member_id, founder, ID_SIZE);
    memcpy(list.row[1].member_id, joiner.member_id, ID_SIZE);
    TRY(ed25519_public(founder_key, list.row[0].id_pub));
    TRY(ed25519_public(joiner_key, list.row[1].id_pub));
    const struct bytes i = bytes_of(encoded, envelope_identities_encode(&list, encoded));
    TRY(envelope_identities_sign(i, cluster, signer, signature));
    return history_add(bytes_of(NULL, 0), i, founder, bytes_of(signature, sizeof signature), out);
}

/* Returns whether the seed is accepted. */
static bool seed(const char *name, const uint8_t list_signer[32], const uint8_t key_signer[32])
{
    BUF_SCOPED history = { 0 };
    BUF_SCOPED packed = { 0 };
    Ringkeep__PeerIntroduction m = RINGKEEP__PEER_INTRODUCTION__INIT;
    Ringkeep__MemberRowJoin member;
    struct directory_row row;
    uint8_t buffer[HISTORY_PEER_KEY_TEXT], signature[HISTORY_PEER_KEY_SIGNATURE];
    const struct bytes text =
        history_peer_key_text(cluster, joiner.member_id, joiner.spki_hash, buffer);
    fuzz_must(write_history(list_signer, &history) == ERR_OK, "the list is signed");
    fuzz_must(ed25519_sign(key_signer, text, signature) == ERR_OK, "the key is signed");
    directory_write_join(&joiner, &member);
    m.member = &member;
    m.history = wire_data(buf_bytes(&history));
    m.signature = wire_array(signature, sizeof signature);
    fuzz_must(message_pack(&packed, &m, LIMIT_INTRODUCTION) == ERR_OK, "a seed is written");
    fuzz_seed(name, buf_bytes(&packed));
    return introduction_read(buf_bytes(&packed), stored_list(), &row) == ERR_OK;
}

void fuzz_seeds(void)
{
    fuzz_must(seed("valid", founder_key, joiner_key), "a joiner is accepted");
    fuzz_must(!seed("own-list", joiner_key, joiner_key), "a joiner cannot list itself");
    fuzz_must(!seed("other-signer", founder_key, founder_key), "only the joiner signs its key");
}
