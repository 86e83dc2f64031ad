/* SPDX-License-Identifier: Apache-2.0 */
/* The member table of `status`. Scripts and the command line compare these values, so they never
 * change. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/health/status.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/health/service/service.h"
#include "appliance/task/core_port.h"
#include "base/crypt/tls.h"
#include "base/launcher_report.h"
#include "cluster/health/tolerance.h"
#include "proto/audit/audit.h"
#include "proto/key/pqc.h"
#include "proto/state.h"

#define DIGEST_SHOWN 8u

static const enum state_disk disks[] = { STATE_DISK_ENOUGH, STATE_DISK_LOW, STATE_DISK_FULL };

static enum state_raft raft_role(const struct cluster_member *m)
{
    static const enum state_raft votes[] = { [REPLICA_VOTER] = STATE_RAFT_FOLLOWER,
                                             [REPLICA_STANDBY] = STATE_RAFT_STANDBY,
                                             [REPLICA_SPARE] = STATE_RAFT_JOINING };
    if (m->non_voting && m->vote == REPLICA_STANDBY) {
        return STATE_RAFT_NON_VOTING;
    }
    if (m->leader) {
        return STATE_RAFT_LEADER;
    }
    return votes[m->vote];
}

/* The roles are in the Raft log, so a member that has set its log aside knows of no voter. */
static const char *role_text(const struct cluster_member *m,
                             const struct cluster_member *all,
                             unsigned count)
{
    bool known = m->leader || m->from_welcome;
    for (unsigned i = 0; i < count; i++) {
        known = known || all[i].vote == REPLICA_VOTER;
    }
    if (!known) {
        return "unknown";
    }
    return state_raft_text(raft_role(m));
}

/* The state of a member that does not answer is unknown. */
static enum state_member member_state(const struct cluster_member *m)
{
    if (!m->self && !m->alive) {
        return STATE_MEMBER_UNREACHED;
    }
    if (m->damaged) {
        return STATE_MEMBER_DAMAGED;
    }
    /* With these faults a peer denies being authorized, so that clients avoid it. */
    const bool avoided = m->service == SERVICE_SMK || (!m->self && m->service == SERVICE_STALLED);
    if (m->authorized || avoided) {
        return STATE_MEMBER_AUTHORIZED;
    }
    return STATE_MEMBER_SEALED;
}

void status_put_contact(struct admin_request *r, uint64_t ms)
{
    if (ms == UINT64_MAX) {
        admin_text(r, "contact_ms", "never");
    } else {
        admin_number(r, "contact_ms", ms);
    }
}

static void put_stale(struct admin_request *r, uint64_t stale_s)
{
    if (stale_s == UINT64_MAX) {
        admin_text(r, "stale_s", "unknown");
    } else {
        admin_number(r, "stale_s", stale_s);
    }
}

/* Compares a member's HSM policies with ours; each core has its own
 * (docs/reference/policies.md). */
static const char *policies_text(const struct admin_request *r, const struct cluster_member *m)
{
    const uint64_t own = core_port_status(r->a->port)->policies;
    if (m->policies == 0 || (!m->self && !m->alive)) {
        return "unknown";
    }
    return m->policies == own ? "as here" : "differ";
}

/* A member whose disk was rolled back has forgotten its votes, so it does not vote until it has
 * caught up (docs/internals/replication.md 12). */
static enum state_votes votes_state(const struct cluster_member *m)
{
    if (m->vote != REPLICA_VOTER) {
        return STATE_VOTES_NO;
    }
    if (m->rollback == REPLICA_ROLLBACK_BEHIND) {
        return STATE_VOTES_QUARANTINE;
    }
    return m->rollback == REPLICA_ROLLBACK_CAUGHT_UP ? STATE_VOTES_SOON : STATE_VOTES_YES;
}

static const char *votes_text(const struct cluster_member *m, char *out, size_t size)
{
    const char *text = state_votes_text(votes_state(m));
    (void)snprintf(out, size, "%s until entry %llu", text, (unsigned long long)m->rollback_until);
    return votes_state(m) == STATE_VOTES_QUARANTINE ? out : text;
}

/* The member's copy of the replicated state, which is replaced if it differs from a majority's
 * (docs/internals/replication.md 22). */
static enum state_copy copy_state(const struct appliance *a, const struct cluster_member *m)
{
    if (m->store == CLUSTER_STORE_REPLACING) {
        return STATE_COPY_DAMAGED;
    }
    if (m->store != CLUSTER_STORE_SOUND) {
        return STATE_COPY_WAITING;
    }
    if (m->differs) {
        return STATE_COPY_DIFFERS;
    }
    if (cluster_is_diverged(a->cluster)) {
        return STATE_COPY_NO_MAJORITY;
    }
    return STATE_COPY_CONSISTENT;
}

static void add_name(char names[STATUS_NAMES], const char *name, const char *more)
{
    const size_t used = strlen(names);
    (void)snprintf(names + used, STATUS_NAMES - used, "%s%s%s", used == 0 ? "" : ", ", name, more);
}

/* The TLS group of the member's links, or of each link if they differ. */
static const char *links_text(const struct cluster_member *m,
                              const struct cluster_member *all,
                              unsigned count,
                              char out[STATUS_NAMES])
{
    unsigned first = 0;
    bool differ = false;
    out[0] = '\0';
    for (unsigned i = 0; i < count; i++) {
        if (first == 0) {
            first = m->groups[i];
        }
        differ = differ || (m->groups[i] != 0 && m->groups[i] != first);
    }
    for (unsigned i = 0; differ && i < count; i++) {
        if (m->groups[i] != 0) {
            char group[48];
            (void)snprintf(group, sizeof group, " %s", tls_group_name(m->groups[i]));
            add_name(out, all[i].name, group);
        }
    }
    if (differ) {
        return out;
    }
    if (first == 0) {
        return "none";
    }
    return tls_group_name(first);
}

/* The post-quantum algorithms that the member's OpenSSL provides. */
static const char *algorithms_text(const struct cluster_member *m, char *out, size_t size)
{
    (void)snprintf(out, size, "%s%s%s", (m->abilities & PQC_ML_KEM) != 0 ? " ML-KEM" : "",
                   (m->abilities & PQC_ML_DSA) != 0 ? " ML-DSA" : "",
                   (m->abilities & PQC_SLH_DSA) != 0 ? " SLH-DSA" : "");
    if (out[0] == '\0') {
        return "none";
    }
    return out + 1;
}

static enum state_blocks blocks_state(const struct cluster_member *m)
{
    if (m->audit_blocks == AUDIT_BLOCKS_NOTHING) {
        return STATE_BLOCKS_NOTHING;
    }
    if (m->audit_blocks == AUDIT_BLOCKS_CHANGES) {
        return STATE_BLOCKS_CHANGES;
    }
    return STATE_BLOCKS_USE;
}

/* `service` repeats a fault in `network`, so that one field shows whether the member serves. */
static void put_service(struct admin_request *r,
                        const struct cluster_member *m,
                        const struct cluster_member *all)
{
    char network[HEALTH_TEXT];
    const bool faulty = status_describe_network(m, all, network);
    const char *service = service_fault_text(m->service);
    if (!m->self && !m->alive) {
        service = "unknown";
    } else if (faulty && m->service == SERVICE_OK) {
        service = network;
    }
    admin_text(r, "service", service);
    admin_text(r, "network", faulty ? network : state_access_text(STATE_ACCESS_OK));
}

static void put_member(struct admin_request *r,
                       const struct cluster_member *all,
                       unsigned count,
                       unsigned at)
{
    const struct cluster_member *m = &all[at];
    char votes[64], links[STATUS_NAMES], algorithms[32], restarting[LAUNCHER_REPORT_TEXT];
    admin_text(r, "name", m->name);
    admin_hex(r, "id", bytes_of(m->member_id, ID_SIZE));
    admin_text(r, "role", role_text(m, all, count));
    admin_text(r, "state", state_member_text(member_state(m)));
    admin_text(r, "alive", m->self || m->alive ? "yes" : "no");
    admin_number(r, "applied", m->applied_index);
    admin_number(r, "last", m->last_index);
    admin_hex(r, "digest", bytes_of(m->digest, DIGEST_SHOWN));
    status_put_contact(r, m->self ? 0 : m->heard_ms_ago);
    admin_text(r, "policies", policies_text(r, m));
    put_stale(r, m->stale_s);
    admin_text(r, "disk", state_disk_text(disks[m->space]));
    admin_text(r, "votes", votes_text(m, votes, sizeof votes));
    admin_text(r, "copy", state_copy_text(copy_state(r->a, m)));
    if (m->max_version != 0) {
        admin_number(r, "knows_version", m->max_version);
    }
    admin_text(r, "address", m->client_address);
    admin_text(r, "post_quantum", algorithms_text(m, algorithms, sizeof algorithms));
    admin_text(r, "links", links_text(m, all, count, links));
    admin_text(r, "restarting", launcher_restarting_text(m->restarting, restarting));
    admin_text(r, "audit_blocks", state_blocks_text(blocks_state(m)));
    put_service(r, m, all);
}

static void note_versions(struct status_tally *t,
                          const struct cluster_member *members,
                          unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        if (members[i].max_version > t->newest) {
            t->newest = members[i].max_version;
        }
    }
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        if (m->max_version < t->newest) {
            add_name(t->old, m->name, m->max_version == 0 ? " (does not answer)" : "");
        }
    }
}

static void note_problem(struct status_tally *t, const struct cluster_member *m)
{
    if (!m->self && m->restarting != 0) {
        add_name(t->restarting, m->name, "");
    }
    if (!m->self && !m->alive) {
        add_name(m->too_old ? t->too_old : t->away, m->name, "");
        return;
    }
    if (m->space != CLUSTER_SPACE_ENOUGH) {
        add_name(m->space == CLUSTER_SPACE_SHORT ? t->full : t->low, m->name, "");
    }
    if (!m->self && m->service != SERVICE_OK) {
        add_name(t->faulty, m->name, "");
    } else if (!m->self && !m->authorized && !m->damaged) {
        add_name(t->sealed, m->name, "");
    }
    if (!m->self && m->audit_blocks != AUDIT_BLOCKS_NOTHING) {
        add_name(t->audit_full, m->name, "");
    }
    if (m->store != CLUSTER_STORE_SOUND) {
        add_name(t->damaged, m->name, "");
    } else if (m->differs) {
        add_name(t->differing, m->name, "");
    } else {
        t->sound++;
    }
}

/* Lists the members, and fills in for this one what the others report in their heartbeats. */
static unsigned read_members(struct appliance *a,
                             struct cluster_member all[LIMIT_MEMBERS],
                             uint32_t service)
{
    struct replica_status raft = { 0 };
    const struct cluster_core *core = core_port_cluster(a->port);
    const unsigned count = cluster_members(a->cluster, all, LIMIT_MEMBERS);
    cluster_replica_status(a->cluster, &raft);
    for (struct cluster_member *m = all; m < all + count; m++) {
        if (m->self) {
            m->service = service;
            m->applied_index = raft.visible_index;
            m->last_index = raft.last_index;
            m->authorized = core->authorized(core->impl);
        }
    }
    return count;
}

void status_read_members(struct appliance *a, struct health *h)
{
    struct cluster_member members[LIMIT_MEMBERS];
    h->count = read_members(a, members, service_check(a));
    for (unsigned i = 0; i < h->count; i++) {
        const struct cluster_member *m = &members[i];
        struct health_member *to = &h->member[i];
        *to = (struct health_member){ .self = m->self,
                                      .alive = m->self || m->alive,
                                      .state = member_state(m),
                                      .disk = disks[m->space],
                                      .copy = copy_state(a, m),
                                      .votes = votes_state(m),
                                      .blocks = blocks_state(m) };
        to->service = to->alive ? m->service : SERVICE_OK;
        (void)snprintf(to->name, sizeof to->name, "%s", m->name);
        (void)status_describe_network(m, members, to->network);
        if (m->restarting != 0) {
            char process[LAUNCHER_REPORT_TEXT];
            (void)snprintf(to->restarting, HEALTH_TEXT, "%s",
                           launcher_restarting_text(m->restarting, process));
        }
    }
    h->has_tolerance = true;
    h->tolerance = tolerance_of(members, h->count);
}

void status_put_members(struct admin_request *r, struct status_tally *t)
{
    struct cluster_member members[LIMIT_MEMBERS];
    *t = (struct status_tally){ .service = service_check(r->a) };
    const unsigned count = read_members(r->a, members, t->service);
    note_versions(t, members, count);
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        const bool voter = m->vote == REPLICA_VOTER;
        const bool alive = voter && (m->self || m->alive);
        t->voters += voter;
        t->standbys += !voter && !m->non_voting;
        t->alive += alive;
        t->behind += alive && m->rollback == REPLICA_ROLLBACK_BEHIND;
        t->is_copy = t->is_copy || m->network.is_copy;
        note_problem(t, m);
        if (voter) {
            memcpy(t->voter, m->name, sizeof t->voter);
        }
        if (m->self) {
            admin_text(r, "role", role_text(m, members, count));
        }
        admin_row_begin(r);
        put_member(r, members, count, i);
        admin_row_end(r);
    }
    status_put_network(r, members, count);
}

static void show_member(struct admin_request *r)
{
    struct cluster_member wanted, members[LIMIT_MEMBERS];
    if (!admin_find_member(r, &wanted)) {
        return;
    }
    const unsigned count = read_members(r->a, members, service_check(r->a));
    for (unsigned i = 0; i < count; i++) {
        if (members[i].raft_id == wanted.raft_id) {
            put_member(r, members, count, i);
        }
    }
    admin_text(r, "peer", wanted.peer_address);
    admin_done(r);
}

void admin_member_show(struct admin_request *r)
{
    admin_read_barrier(r, show_member);
}
