/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which introductions a member accepts after it has missed a join. */
#include <criterion/criterion.h>
#include <string.h>

#include "cluster/join/internal.h"
#include "peer.pb-c.h"
#include "proto/history.h"
#include "proto/wire.h"
#include "tests/lib/fixture/cluster.h"

enum { OLD = 0, RETURNING = 2, JOINER = 3 };
static struct cluster_fixture k;

struct attempt {
    unsigned list_signer, key_signer;
    bool other_tls_key, other_row_key, other_epoch, taken_raft_id;
};

static enum err introduce(struct attempt a)
{
    BUF_SCOPED memory = { 0 };
    BUF_SCOPED history = { 0 };
    BUF_SCOPED proof = { 0 };
    BUF_SCOPED packed = { 0 };
    Ringkeep__PeerIntroduction m = RINGKEEP__PEER_INTRODUCTION__INIT;
    Ringkeep__PeerHello hello = RINGKEEP__PEER_HELLO__INIT;
    Ringkeep__MemberRowJoin member;
    struct core_reply r;
    struct cluster *from = k.member[JOINER].cluster, *to = k.member[RETURNING].cluster;
    struct directory_row row = *directory_by_raft_id(&from->directory, from->self.raft_id),
                         tls = row;
    struct cluster_fixture_member *signer = &k.member[a.list_signer];
    cr_assert_eq(cluster_fixture_ask(signer, CORE_CHALLENGE, 0, 0, NULL, 0, &r, &memory), ERR_OK);
    cr_assert_eq(history_add(bytes_of(NULL, 0), r.section[CORE_OUT(CHALLENGE, identities)],
                             signer->cluster->self.member_id,
                             r.section[CORE_OUT(CHALLENGE, signature)], &history),
                 ERR_OK);
    cr_assert_eq(
        cluster_fixture_ask(&k.member[a.key_signer], CORE_PEER_KEY, 0, 0, NULL, 0, &r, &memory),
        ERR_OK);
    greet_fill(from, false, &hello);
    tls.spki_hash[0] ^= a.other_tls_key;
    row.spki_hash[0] ^= a.other_row_key;
    if (a.other_epoch) {
        hello.recovery_epoch = hello.cluster_id;
    }
    if (a.taken_raft_id) {
        hello.raft_id = row.raft_id = k.member[OLD].cluster->self.raft_id;
    }
    directory_write_join(&row, &member);
    m.member = &member;
    m.history = wire_data(buf_bytes(&history));
    m.signature = wire_data(r.section[0]);
    cr_assert_eq(message_pack(&proof, &m, LIMIT_INTRODUCTION), ERR_OK);
    hello.has_membership_version = hello.has_introduction = 1;
    hello.membership_version = from->directory.membership_version;
    hello.introduction = wire_data(buf_bytes(&proof));
    cr_assert_eq(message_pack(&packed, &hello, LIMIT_INTRODUCTION), ERR_OK);
    to->join->introductions.verify_ms = 0;
    return introduce_hello(
        to, tls.spki_hash,
        &(struct frame){ .type = FRAME_PEER_HELLO, .payload = buf_bytes(&packed) });
}

static bool has_stored_row(void *cluster)
{
    const struct directory *d = &((struct cluster *)cluster)->directory;
    const struct directory_row *row = directory_by_hash(d, k.member[JOINER].cluster->spki_hash);
    return row != NULL && !row->introduced && d->count == 4;
}

Test(cluster_introduce, only_a_signed_list_and_a_signed_key_admit_a_joiner, .timeout = 90)
{
    static const struct attempt refused[] = {
        { .list_signer = JOINER, .key_signer = JOINER },
        { .list_signer = OLD, .key_signer = OLD },
        { OLD, JOINER, .other_tls_key = true },
        { OLD, JOINER, .other_tls_key = true, .other_row_key = true },
        { OLD, JOINER, .other_epoch = true },
        { OLD, JOINER, .taken_raft_id = true },
    };
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    cluster_fixture_down(&k, RETURNING);
    cluster_fixture_up(&k, JOINER);
    cluster_fixture_must_join(&k, JOINER, OLD);
    cluster_fixture_periodic(&k);
    struct cluster *c = cluster_fixture_up(&k, RETURNING)->cluster;
    cluster_refresh(c);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        cr_expect_neq(introduce(refused[i]), ERR_OK, "attempt %zu", i);
        cr_expect_eq(c->directory.count, 3u);
    }
    cr_expect_eq(introduce((struct attempt){ .list_signer = OLD, .key_signer = JOINER }), ERR_OK);
    cr_expect_eq(c->directory.count, 4u);
    cr_expect(cluster_fixture_until(&k, has_stored_row, c, 30000));
    cluster_fixture_close(&k);
}
