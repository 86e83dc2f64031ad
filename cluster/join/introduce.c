/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a member that missed joins accept the joiners, so that they can form a majority with it
 * (docs/internals/replication.md 31). Their rows stay in memory until the log brings them. Loop
 * thread. */
#include <string.h>

#include "base/log.h"
#include "cluster/join/internal.h"
#include "cluster/join/introduction.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "peer.pb-c.h"
#include "proto/wire.h"

/* -- introducing this member -- */

static enum err pack_own(struct cluster *c, struct bytes signature)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    Ringkeep__PeerIntroduction m = RINGKEEP__PEER_INTRODUCTION__INIT;
    Ringkeep__MemberRowJoin member;
    const struct directory_row *own = directory_by_raft_id(&c->directory, c->self.raft_id);
    REQUIRE(own != NULL, ERR_NOTFOUND);
    TRY(query_cluster_now(c->o.store, &cluster));
    directory_write_join(own, &member);
    m.member = &member;
    m.history = cluster->history;
    m.signature = wire_data(signature);
    buf_clear(&c->introduction);
    return message_pack(&c->introduction, &m, LIMIT_INTRODUCTION);
}

static void on_signed(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct cluster *c = arg;
    (void)number;
    c->join->introductions.signing = false;
    if (e == ERR_OK && !c->stopped) {
        e = pack_own(c, sections[CORE_OUT(PEER_KEY, signature)]);
    }
    if (e != ERR_OK) {
        log_debug("cannot prove this member's key to a returning member: %s", err_text(e));
    }
    cluster_release(c);
}

void introduce_tick(struct cluster *c, uint64_t now_ms)
{
    struct introductions *all = &c->join->introductions;
    bool wanted = false;
    for (unsigned i = 0; i < c->peer_count; i++) {
        wanted = wanted || c->peers[i]->lacks_us;
    }
    if (!wanted || all->signing || now_ms < all->sign_ms) {
        return;
    }
    all->sign_ms = now_ms + LIMIT_PING_MS;
    if (c->o.core->ask(c->o.core->impl, CORE_PEER_KEY, 0, 0, NULL, 0, on_signed, c) == ERR_OK) {
        all->signing = true;
        cluster_hold(c);
    }
}

/* -- accepting another -- */

static enum err verify(struct cluster *c, struct bytes proof, struct introduced *out)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    TRY(query_cluster_now(c->o.store, &cluster));
    out->version = cluster->membership_version;
    return introduction_read(proof, wire_bytes(cluster->membership), &out->row);
}

static bool fits(const struct directory *rows, const struct directory_row *row)
{
    return rows->complete && rows->count < LIMIT_MEMBERS &&
           directory_by_member(rows, row->member_id) == NULL &&
           directory_by_raft_id(rows, row->raft_id) == NULL;
}

static enum err accept_proof(struct cluster *c,
                             const uint8_t spki_hash[X509_SPKI_HASH],
                             const Ringkeep__PeerHello *h)
{
    char why[LINK_WHY], hex[CLUSTER_HEX];
    struct introduced *slots = c->join->introductions.member;
    unsigned at = 0;
    while (at < LIMIT_MEMBERS && slots[at].proof.size > 0) {
        at++;
    }
    REQUIRE(at < LIMIT_MEMBERS, ERR_FULL);
    const struct directory_row *row = &slots[at].row;
    TRY(verify(c, wire_bytes(h->introduction), &slots[at]));
    REQUIRE(memcmp(row->spki_hash, spki_hash, X509_SPKI_HASH) == 0 && fits(&c->directory, row),
            ERR_IDENTITY);
    TRY(greet_check(c, h, row, why));
    TRY(buf_append(&slots[at].proof, wire_bytes(h->introduction), LIMIT_INTRODUCTION));
    log_security("peer", cluster_hex(row->member_id, hex),
                 "accepted by a newer signed membership list", err_name(ERR_OK));
    c->stale = true;
    cluster_refresh(c);
    return ERR_OK;
}

enum err introduce_hello(struct cluster *c,
                         const uint8_t spki_hash[X509_SPKI_HASH],
                         const struct frame *f)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    struct introductions *all = &c->join->introductions;
    const uint64_t version = c->directory.membership_version; /* 0 without a sound list */
    REQUIRE(f->type == FRAME_PEER_HELLO && version != 0, ERR_IDENTITY);
    TRY(message_unpack_lenient(&ringkeep__peer_hello__descriptor, f->payload, &arena, &message));
    const Ringkeep__PeerHello *h = message;
    REQUIRE(h->has_membership_version && h->membership_version != version &&
                bytes_equal(wire_bytes(h->cluster_id), bytes_of(c->self.cluster_id, ID_SIZE)),
            ERR_IDENTITY);
    REQUIRE(h->membership_version > version, ERR_NOTFOUND); /* it has missed its own removal */
    REQUIRE(h->has_introduction && cluster_now_ms(c) >= all->verify_ms, ERR_LAGGING);
    const enum err e = accept_proof(c, spki_hash, h);
    if (e != ERR_OK) {
        all->verify_ms = cluster_now_ms(c) + LIMIT_INTRODUCTION_MS;
    }
    return e;
}

/* A proof is verified again under each newer list, which may have removed its signer. */
void introduce_add_rows(struct cluster *c, struct directory *rows)
{
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        struct introduced *m = &c->join->introductions.member[i];
        if (m->proof.size == 0) {
            continue;
        }
        if (fits(rows, &m->row) && (m->version == rows->membership_version ||
                                    verify(c, buf_bytes(&m->proof), m) == ERR_OK)) {
            memcpy(&rows->row[rows->count++], &m->row, sizeof m->row);
        } else {
            buf_drop(&m->proof);
        }
    }
}

void introduce_stop(struct cluster *c)
{
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        buf_drop(&c->join->introductions.member[i].proof);
    }
    buf_drop(&c->introduction);
}
