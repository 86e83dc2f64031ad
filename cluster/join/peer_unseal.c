/* SPDX-License-Identifier: Apache-2.0 */
/* Unseals from a peer. A member whose core lacks the SMK asks the active members for it in turn,
 * every few seconds. A member whose ticket and login keys are older than a peer's asks that peer.
 * appliance/periodic/periodic.c keeps this possible by giving the core signed heartbeats and
 * membership lists. Loop thread. */

#include <stdatomic.h>

#include "base/log.h"
#include "proto/core.h"
#include "proto/version.h"
#include "cluster/join/internal.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "peer.pb-c.h"

#define PAUSE_MS 2000u
#define NO_DONOR_MS 500u
#define FIRST_MS 500u
#define AFTER_SUCCESS_MS 5000u
#define REPLY_MS 10000u
/* Offset of the version in a signed login key statement (docs/internals/formats.md 3). */
#define LOGIN_KEY_VERSION_OFFSET 32u

static bool is_authorized(const struct cluster *c)
{
    return c->o.core->authorized(c->o.core->impl);
}

static uint64_t jittered(const struct cluster *c, unsigned ms)
{
    return cluster_now_ms(c) + ms + random_u64(c->o.random) % ms;
}

/* -- asking for the SMK ----------------------------------------------------------------- */

static void end(struct cluster *c, unsigned pause_ms)
{
    struct peer_unseal *in = &c->join->peer_unseal;
    joiner_close(in->joiner);
    in->joiner = NULL;
    in->busy = false;
    in->next_ms = jittered(c, pause_ms);
}

static void on_failed(void *arg, enum err e, const char *text, bool spent)
{
    struct cluster *c = arg;
    struct peer_unseal *in = &c->join->peer_unseal;
    char hex[CLUSTER_HEX];
    (void)spent;
    if (!in->refused) {
        log_security("inherit", cluster_hex(c->self.member_id, hex), text, err_name(e));
    }
    if (!in->refused && !is_authorized(c)) {
        log_info("this member is still sealed and will retry; to unseal it now, run ringkeep "
                 "cluster unseal");
    }
    in->refused = true; /* log only the first of consecutive failures */
    end(c, PAUSE_MS);
}

static void on_smk_received(void *arg)
{
    struct cluster *c = arg;
    char hex[CLUSTER_HEX];
    log_security("inherit", cluster_hex(c->self.member_id, hex),
                 "this member's core was unsealed from a peer", err_name(ERR_OK));
    c->join->peer_unseal.refused = false;
    end(c, AFTER_SUCCESS_MS);
    if (c->o.on_authorized != NULL) {
        c->o.on_authorized(c->o.arg);
    }
}

/* The joiner is already closed when the answer to M4 arrives. */
static void on_reply(void *arg, enum err e, const void *reply)
{
    struct cluster *c = arg;
    if (c->join->peer_unseal.joiner != NULL && !c->stopped) {
        joiner_reply(c->join->peer_unseal.joiner, e, reply);
    }
}

static enum err send_clone(void *arg, unsigned type, const void *message)
{
    struct cluster *c = arg;
    return peer_call(c, c->join->peer_unseal.donor_raft_id, type, message, REPLY_MS, on_reply, c);
}

static enum err begin(struct cluster *c, struct bytes request)
{
    Ringkeep__CloneBegin b = RINGKEEP__CLONE_BEGIN__INIT;
    const struct joiner_options o = {
        .c = c, .send = send_clone, .succeeded = on_smk_received, .failed = on_failed, .arg = c
    };
    b.purpose = CLONE_PEER_UNSEAL;
    b.request.data = (uint8_t *)(uintptr_t)request.data;
    b.request.len = request.size;
    TRY(joiner_open(&o, &c->join->peer_unseal.joiner));
    return joiner_begin(c->join->peer_unseal.joiner, &b);
}

static void on_request(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct cluster *c = arg;
    (void)number;
    if (c->stopped) {
        c->join->peer_unseal.busy = false;
    } else if (e != ERR_OK || begin(c, sections[0]) != ERR_OK) {
        end(c, PAUSE_MS); /* the core has no cluster, or the donor has disconnected */
    }
    cluster_release(c);
}

/* Our login key version, and the highest among reachable unsealed peers, from the member rows. */
struct newest {
    struct cluster *c;
    uint64_t own, version, raft_id;
};

static enum err compare_login_key(void *arg, struct bytes key, const Ringkeep__MemberRow *m)
{
    struct newest *n = arg;
    (void)key;
    if (!m->has_login_key || m->login_key.len < LOGIN_KEY_VERSION_OFFSET + 8) {
        return ERR_OK;
    }
    const uint64_t version = get_u64(m->login_key.data + LOGIN_KEY_VERSION_OFFSET);
    const struct peer *p = peer_find(n->c, m->raft_id);
    if (m->raft_id == n->c->self.raft_id) {
        n->own = version;
    } else if (version > n->version && p != NULL && p->heard && p->authorized &&
               peer_is_up(n->c, m->raft_id)) {
        n->version = version;
        n->raft_id = m->raft_id;
    }
    return ERR_OK;
}

/* Chooses as donor a peer with newer ticket and login keys, which a removal for cause generates. */
static bool find_newer(struct cluster *c)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct newest n = { .c = c };
    const bool found = store_view_open(c->o.store, &view) == ERR_OK &&
                       query_each_member(view, bytes_of(NULL, 0), compare_login_key, &n) == ERR_OK;
    if (!found || n.own == 0 || n.version <= n.own) {
        return false;
    }
    c->join->peer_unseal.donor_raft_id = n.raft_id;
    return true;
}

static bool choose_donor(struct cluster *c)
{
    struct peer_unseal *in = &c->join->peer_unseal;
    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct peer *p = c->peers[(in->next_peer + i) % c->peer_count];
        if (p->heard && p->authorized && peer_is_up(c, p->row.raft_id)) {
            in->donor_raft_id = p->row.raft_id;
            in->next_peer = (in->next_peer + i + 1) % c->peer_count;
            return true;
        }
    }
    return false;
}

/* Starts unsealing in the core. The membership history lets it trust a donor that joined later. */
static enum err begin_in_core(struct cluster *c)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    const bool found = query_cluster_now(c->o.store, &row) == ERR_OK;
    struct bytes history = bytes_of(NULL, 0);
    if (found) {
        history = bytes_of(row->history.data, row->history.len);
    }
    return c->o.core->ask(c->o.core->impl, CORE_PEER_UNSEAL_BEGIN, 0, 0, &history, 1, on_request,
                          c);
}

static void try_peer_unseal(struct cluster *c, uint64_t now_ms)
{
    struct peer_unseal *in = &c->join->peer_unseal;
    const uint64_t wanted = atomic_exchange(&c->keys_from, 0);
    if (in->busy || (wanted == 0 && now_ms < in->next_ms)) {
        return;
    }
    if (wanted != 0) {
        in->donor_raft_id = wanted;
    } else if (is_authorized(c) ? !find_newer(c) : !choose_donor(c)) {
        in->next_ms = now_ms + NO_DONOR_MS;
        return;
    }
    in->busy = true;
    cluster_hold(c);
    const enum err e = begin_in_core(c);
    if (e != ERR_OK) {
        end(c, PAUSE_MS);
        cluster_release(c);
    }
}

/* The delay gives the core time to report whether it is sealed. */
void peer_unseal_later(struct cluster *c)
{
    c->join->peer_unseal.next_ms = jittered(c, FIRST_MS);
}

void peer_unseal_now(void *cluster)
{
    ((struct cluster *)cluster)->join->peer_unseal.next_ms = 0;
}

void peer_unseal_tick(struct cluster *c, uint64_t now_ms)
{
    if (c->phase != CLUSTER_MEMBER || version_is_below_floor(c->directory.version)) {
        return;
    }
    try_peer_unseal(c, now_ms);
}

void peer_unseal_stop(struct cluster *c)
{
    joiner_close(c->join->peer_unseal.joiner);
    c->join->peer_unseal.joiner = NULL;
}
