/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a cluster: bootstraps Raft with this member as the only voter and commits ClusterInit.
 * Loop thread. */
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "cluster/join/internal.h"
#include "command.pb-c.h"
#include "keyring/store/command.h"

#define CREATE_MS LIMIT_CALL_MS

struct create {
    struct cluster *c;
    cluster_done_cb cb;
    void *arg;
};

static void finish(struct create *k, enum err e, const char *text)
{
    struct cluster *c = k->c;
    cluster_done_cb cb = k->cb;
    void *arg = k->arg;
    char hex[CLUSTER_HEX];
    log_security("cluster", cluster_hex(c->self.member_id, hex), text, err_name(e));
    free(k);
    cb(arg, e, text);
    cluster_release(c);
}

/* The member stays one after a failed raise, which health/raise.c repeats. */
static void on_raised_visible(void *arg, enum err e, uint64_t index)
{
    struct create *k = arg;
    (void)index;
    cluster_refresh(k->c); /* the caller's next command needs the new version */
    k->c->phase = CLUSTER_MEMBER;
    finish(k, e,
           e == ERR_OK
               ? "cluster created"
               : "the cluster was created, but its version has not risen yet: see ringkeep status");
}

static void on_raised(void *arg, enum err e, const struct outcome *outcome)
{
    struct create *k = arg;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (e == ERR_OK) {
        e = visible_wait(k->c, outcome->index, CREATE_MS, on_raised_visible, k);
    }
    if (e != ERR_OK) {
        on_raised_visible(k, e, 0);
    }
}

/* Raises the cluster version as soon as ClusterInit is visible. There are no other members to wait
 * for, so the administrator can use all features of this release at once. */
static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct create *k = arg;
    struct cluster *c = k->c;
    Ringkeep__ClusterRaise m = RINGKEEP__CLUSTER_RAISE__INIT;
    (void)index;
    if (e != ERR_OK) {
        finish(k, e, "the cluster was created, but is not readable yet");
        return;
    }
    cluster_refresh(c);
    m.version = store_max_version(c->o.store);
    m.membership_version = c->directory.membership_version;
    e = forward_command(c, RINGKEEP__COMMAND__OP_CLUSTER_RAISE, &m, CREATE_MS, on_raised, k);
    if (e != ERR_OK) {
        on_raised_visible(k, e, 0);
    }
}

static void on_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    struct create *k = arg;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (e == ERR_OK) {
        e = visible_wait(k->c, outcome->index, LIMIT_REQUEST_MS, on_visible, k);
    }
    if (e != ERR_OK) {
        finish(k, e,
               "the first command was not committed: empty the data directories and create again");
    }
}

static enum err take_ids(struct cluster *c,
                         const uint8_t member_id[ID_SIZE],
                         const Ringkeep__ClusterInit *init)
{
    if (init->cluster_id.len != ID_SIZE || init->recovery_epoch.len != ID_SIZE ||
        init->member == NULL) {
        return ERR_USAGE;
    }
    memcpy(c->self.cluster_id, init->cluster_id.data, ID_SIZE);
    memcpy(c->self.recovery_epoch, init->recovery_epoch.data, ID_SIZE);
    memcpy(c->self.member_id, member_id, ID_SIZE);
    return ERR_OK;
}

static enum err start(struct create *k, struct bytes command)
{
    char text[CLUSTER_TEXT] = "";
    const enum err e = start_replica(k->c, true, true, bytes_of(NULL, 0), text, sizeof text);
    if (e != ERR_OK) {
        log_error("cluster create: %s", text);
        return e;
    }
    return forward_propose(k->c, command, CREATE_MS, on_outcome, k);
}

enum err create_begin(struct cluster *c,
                      const uint8_t member_id[ID_SIZE],
                      const void *cluster_init,
                      cluster_done_cb cb,
                      void *arg)
{
    BUF_SCOPED command = { 0 };
    if (!c->started || c->stopped || c->phase != CLUSTER_IDLE || c->replica != NULL) {
        return ERR_WRONG_STATE;
    }
    TRY(start_is_fresh(c));
    TRY(command_build(&command, NULL, RINGKEEP__COMMAND__OP_CLUSTER_INIT, cluster_init));
    TRY(take_ids(c, member_id, cluster_init));
    struct create *k = calloc(1, sizeof *k);
    if (k == NULL) {
        return ERR_NOMEM;
    }
    *k = (struct create){ c, cb, arg };
    c->phase = CLUSTER_CREATING;
    cluster_hold(c);
    const enum err e = start(k, buf_bytes(&command));
    if (e != ERR_OK) {
        c->phase = c->has_local_state ? CLUSTER_CREATING : CLUSTER_IDLE;
        free(k);
        cluster_release(c);
    }
    return e;
}
