/* SPDX-License-Identifier: Apache-2.0 */
/* Completes the recovery from a permanently lost majority (docs/internals/replication.md 9), after
 * cluster/lost_majority.c has rebuilt the log. Once this member leads, its first command sets the
 * new recovery epoch. From then on, everything requested or issued in the old epoch is refused, as
 * are members of that epoch. Loop thread. */
#include <string.h>

#include "base/log.h"
#include "cluster/join/internal.h"
#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "keyring/store/query.h"

#define PROPOSE_MS LIMIT_CALL_MS
#define RETRY_MS 1000u

enum err recover_stored_epoch(struct store *store, uint8_t out[ID_SIZE])
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    TRY(query_cluster_now(store, &row));
    const bool valid = row->recovery_epoch.len == ID_SIZE;
    if (valid) {
        memcpy(out, row->recovery_epoch.data, ID_SIZE);
    }
    REQUIRE(valid, ERR_CORRUPT);
    return ERR_OK;
}

void recover_start(struct cluster *c)
{
    struct recovery *r = &c->join->recovery;
    r->pending = recover_stored_epoch(c->o.store, r->from) == ERR_OK &&
                 memcmp(r->from, c->self.recovery_epoch, ID_SIZE) != 0;
    if (r->pending) {
        log_warn("this member was recovered and starts a new recovery epoch; other members must "
                 "join again");
    }
}

static void on_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    struct cluster *c = arg;
    char hex[CLUSTER_HEX];
    if (e == ERR_OK) {
        e = outcome->error;
    }
    c->join->recovery.busy = false;
    if (e == ERR_OK || e == ERR_EXISTS) {
        c->join->recovery.pending = false;
        log_security("cluster", cluster_hex(c->self.recovery_epoch, hex),
                     "recovered after quorum loss: a new recovery epoch starts", err_name(ERR_OK));
    } else if (!c->stopped) {
        log_error("the new recovery epoch is not committed yet: %s", err_text(e));
    }
    cluster_release(c);
}

static enum err propose(struct cluster *c)
{
    Ringkeep__ClusterRecover m = RINGKEEP__CLUSTER_RECOVER__INIT;
    struct command_origin origin = { .present = false };
    BUF_SCOPED command = { 0 };
    memcpy(origin.recovery_epoch, c->self.recovery_epoch, ID_SIZE);
    m.from.data = c->join->recovery.from;
    m.from.len = ID_SIZE;
    m.recovery_epoch.data = c->self.recovery_epoch;
    m.recovery_epoch.len = ID_SIZE;
    TRY(command_build(&command, &origin, RINGKEEP__COMMAND__OP_CLUSTER_RECOVER, &m));
    return forward_propose(c, buf_bytes(&command), PROPOSE_MS, on_outcome, c);
}

void recover_tick(struct cluster *c, uint64_t now_ms)
{
    struct recovery *r = &c->join->recovery;
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (!r->pending || r->busy || now_ms < r->next_ms || !s.leader_ready) {
        return;
    }
    r->next_ms = now_ms + RETRY_MS;
    r->busy = true;
    cluster_hold(c);
    if (propose(c) != ERR_OK) {
        r->busy = false;
        cluster_release(c);
    }
}
