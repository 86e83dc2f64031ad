/* SPDX-License-Identifier: Apache-2.0 */
/* status: this member, its cluster, and what to do next. Works in every state and
 * asks nobody but the core. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/account/custom_role.h"
#include "appliance/admin/reachability.h"
#include "appliance/admin/deletion.h"
#include "appliance/admin/audit.h"
#include "appliance/admin/handlers.h"
#include "appliance/periodic/periodic.h"
#include "appliance/admin/request.h"
#include "appliance/backup/backup.h"
#include "appliance/state/catalogue.h"
#include "appliance/request/client_listener.h"
#include "appliance/task/core_port.h"
#include "appliance/state/logins.h"
#include "appliance/state/attempts.h"
#include "appliance/state/sessions.h"
#include "base/crypt/tls.h"
#include "keyring/store/query.h"
#include "proto/key/pqc.h"

#include <command.pb-c.h>

#include "appliance/task/wire.h"

#define DIGEST_SHOWN 8u
#define MTK_TEXT                                                                                   \
    "the MTK lies beside the core's state: stop the member, move its file core/mtk to another "    \
    "medium, and start ringkeep-run with --mtk and the file's new place"

/* -- words ------------------------------------------------------------------------- */

static const char *state_text(const struct admin_request *r)
{
    const enum core_state state = appliance_state(r->a);
    if (!core_port_answering(r->a->port)) {
        return "core does not answer";
    }
    if (state == CORE_UNINITIALISED) {
        return "uninitialised";
    }
    if (!cluster_is_member(r->a->cluster)) {
        return "initialised";
    }
    if (cluster_is_damaged(r->a->cluster)) {
        return "damaged"; /* its copy of the state */
    }
    if (r->a->restoring) {
        return "restoring";
    }
    if (state < CORE_MEMBER) {
        return backups_smk_is_lost(r->a) ? "without SMK"
                                         : "removed"; /* its core has nothing of the cluster */
    }
    return state == CORE_AUTHORIZED ? "authorized" : "sealed";
}

static const char *role_text(const struct cluster_member *m)
{
    static const char *const votes[] = {
        [REPLICA_VOTER] = "follower", [REPLICA_STANDBY] = "standby", [REPLICA_SPARE] = "joining"
    };
    if (m->non_voting && m->vote == REPLICA_STANDBY) {
        return "reader";
    }
    return m->leader ? "leader" : votes[m->vote];
}

/* -- members ------------------------------------------------------------------------- */

/* Of a silent member nothing is claimed. */
static const char *member_state_text(const struct cluster_member *m, bool authorized)
{
    if (!m->self && !m->alive) {
        return "unknown";
    }
    if (m->damaged) {
        return "damaged";
    }
    return authorized ? "authorized" : "sealed";
}

static void put_contact(struct admin_request *r, uint64_t ms)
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

/* Each core enforces its own (docs/reference/policies.md). */
static const char *policies_text(const struct admin_request *r, const struct cluster_member *m)
{
    const uint64_t own = core_port_status(r->a->port)->policies;
    if (m->policies == 0 || (!m->self && !m->alive)) {
        return "unknown";
    }
    return m->policies == own ? "as here" : "differ";
}

/* Who went back in time has forgotten votes that it gave, so it gives none until it has caught
 * up (docs/internals/replication.md 12). */
static const char *votes_text(const struct cluster_member *m, char *out, size_t size)
{
    if (m->vote != REPLICA_VOTER) {
        return "no";
    }
    if (m->rollback == REPLICA_ROLLBACK_BEHIND) {
        (void)snprintf(out, size, "no: quarantine until entry %llu",
                       (unsigned long long)m->rollback_until);
        return out;
    }
    return m->rollback == REPLICA_ROLLBACK_LEVEL ? "from the next term on" : "yes";
}

/* Its copy of the replicated state, which is replaced where it differs from a majority's
 * (docs/internals/replication.md 22). */
static const char *copy_text(const struct admin_request *r, const struct cluster_member *m)
{
    if (m->damaged) {
        return "damaged: being replaced";
    }
    if (m->differs) {
        return "DIFFERS from the majority's";
    }
    return cluster_in_divergence(r->a->cluster) ? "in doubt" : "sound";
}

#define NAMES 256u

static void add_name(char names[NAMES], const char *name, const char *more)
{
    const size_t used = strlen(names);
    (void)snprintf(names + used, NAMES - used, "%s%s%s", used == 0 ? "" : ", ", name, more);
}

/* The TLS group of its links; where they differ, that of each. */
static const char *links_text(const struct cluster_member *m,
                              const struct cluster_member *all,
                              unsigned count,
                              char out[NAMES])
{
    unsigned first = 0;
    bool differ = false;
    out[0] = '\0';
    for (unsigned i = 0; i < count; i++) {
        first = first == 0 ? m->groups[i] : first;
        differ = differ || (m->groups[i] != 0 && m->groups[i] != first);
    }
    for (unsigned i = 0; differ && i < count; i++) {
        if (m->groups[i] != 0) {
            char group[48];
            (void)snprintf(group, sizeof group, " %s", tls_group_name(m->groups[i]));
            add_name(out, all[i].name, group);
        }
    }
    return differ ? out : first == 0 ? "none" : tls_group_name(first);
}

/* What not every release of OpenSSL has. */
static const char *algorithms_text(const struct cluster_member *m, char *out, size_t size)
{
    (void)snprintf(out, size, "%s%s%s", (m->abilities & PQC_ML_KEM) != 0 ? " ML-KEM" : "",
                   (m->abilities & PQC_ML_DSA) != 0 ? " ML-DSA" : "",
                   (m->abilities & PQC_SLH_DSA) != 0 ? " SLH-DSA" : "");
    return out[0] == '\0' ? "none" : out + 1;
}

static void put_member(struct admin_request *r,
                       const struct cluster_member *all,
                       unsigned count,
                       unsigned at,
                       bool authorized)
{
    const struct cluster_member *m = &all[at];
    char votes[64], links[NAMES], algorithms[32];
    static const char *const disks[] = { "enough room", "nearly full", "full: takes no entries" };
    admin_row_begin(r);
    admin_text(r, "name", m->name);
    admin_hex(r, "id", bytes_of(m->member_id, ID_SIZE));
    admin_text(r, "role", role_text(m));
    admin_text(r, "state", member_state_text(m, authorized));
    admin_text(r, "alive", m->self || m->alive ? "yes" : "no");
    admin_number(r, "applied", m->applied_index);
    admin_number(r, "last", m->last_index);
    admin_hex(r, "digest", bytes_of(m->digest, DIGEST_SHOWN));
    put_contact(r, m->self ? 0 : m->heard_ms_ago);
    admin_text(r, "policies", policies_text(r, m));
    put_stale(r, m->stale_s);
    admin_text(r, "disk", disks[m->space]);
    admin_text(r, "votes", votes_text(m, votes, sizeof votes));
    admin_text(r, "copy", copy_text(r, m));
    if (m->knows != 0) {
        admin_number(r, "knows_version", m->knows);
    }
    admin_text(r, "address", m->client_address);
    admin_text(r, "post_quantum", algorithms_text(m, algorithms, sizeof algorithms));
    admin_text(r, "links", links_text(m, all, count, links));
    admin_row_end(r);
}

/* What there is to count of the voters, and the members that want something done. */
struct tally {
    unsigned voters, alive, behind; /* behind: alive and in quarantine */
    unsigned standbys;
    char voter[LIMIT_NAME + 1]; /* one of them */
    uint32_t newest;            /* version that some member knows */
    char old[NAMES];            /* those that do not */
    char away[NAMES], full[NAMES], low[NAMES], differing[NAMES];
};

static void note_versions(struct tally *t, const struct cluster_member *members, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        t->newest = members[i].knows > t->newest ? members[i].knows : t->newest;
    }
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        if (m->knows < t->newest) {
            add_name(t->old, m->name, m->knows == 0 ? " (does not answer)" : "");
        }
    }
}

static void note_problem(struct tally *t, const struct cluster_member *m)
{
    if (!m->self && !m->alive) {
        add_name(t->away, m->name, "");
        return;
    }
    if (m->space != CLUSTER_SPACE_ENOUGH) {
        add_name(m->space == CLUSTER_SPACE_SHORT ? t->full : t->low, m->name, "");
    }
    if (m->differs) {
        add_name(t->differing, m->name, "");
    }
}

static void put_members(struct admin_request *r, struct tally *t)
{
    struct cluster_member members[LIMIT_MEMBERS];
    struct replica_status raft = { 0 };
    const struct cluster_core *core = core_port_cluster(r->a->port);
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    *t = (struct tally){ 0 };
    note_versions(t, members, count);
    cluster_replica_status(r->a->cluster, &raft);
    for (unsigned i = 0; i < count; i++) {
        struct cluster_member *m = &members[i];
        const bool voter = m->vote == REPLICA_VOTER;
        const bool alive = voter && (m->self || m->alive);
        t->voters += voter ? 1 : 0;
        t->standbys += !voter && !m->non_voting ? 1 : 0;
        note_problem(t, m);
        if (voter) {
            memcpy(t->voter, m->name, sizeof t->voter);
        }
        t->alive += alive ? 1 : 0;
        t->behind += alive && m->rollback == REPLICA_ROLLBACK_BEHIND ? 1 : 0;
        if (m->self) {
            m->applied_index = raft.visible_index;
            m->last_index = raft.last_index;
            admin_text(r, "role", role_text(m));
        }
        put_member(r, members, count, i, m->self ? core->authorized(core->impl) : m->authorized);
    }
}

/* -- what to do next ------------------------------------------------------------------- */

/* What keeps the voters from having, or staying, a majority. */
static void put_next_votes(struct admin_request *r, const struct tally *t)
{
    if (t->alive * 2 <= t->voters) {
        admin_text(r, "next",
                   "no majority of the voters answers: start members; signing goes on, writes and "
                   "logins wait");
    } else if ((t->alive - t->behind) * 2 <= t->voters) {
        admin_text(
            r, "next",
            "members in quarantine went back in time, and the others are no majority: start the "
            "members that are away or, where none has what was lost, put the newest disks back or "
            "recover from the newest member (docs/operations/disaster-recovery.md); writes and "
            "logins wait");
    } else if (t->behind > 0) {
        admin_text(r, "next",
                   "a member in quarantine went back in time (an old disk image, or a faulty "
                   "disk); it catches up by itself: look at its disk");
    }
}

/* Of two members: nothing is wrong, but a third is wanted. */
static void put_next_pair(struct admin_request *r, const struct tally *t)
{
    if (t->voters == 2) {
        admin_text(r, "next",
                   "two members vote: what is acknowledged lies on both disks, and writes stop "
                   "when either is down: join a third");
    }
    if (t->voters == 1 && t->standbys == 1) {
        char text[256];
        (void)snprintf(
            text, sizeof text,
            "of two members only %s votes: what is acknowledged may lie on its disk alone, and "
            "writes stop when it is down: join a third, or have both vote (ringkeep cluster pair)",
            t->voter);
        admin_text(r, "next", text);
    }
}

/* Keyrings with roles that take no password now; the first is named. */
struct hindered {
    const struct admin_request *r;
    const struct store_view *view;
    uint8_t seen[ID_SIZE];
    unsigned count;
    char first[ROLES_HINDRANCE + LIMIT_LABEL + 64];
};

/* Of the counters' rows: there are only those of roles with wrong passwords. */
static enum err note_hindered(void *arg, struct bytes key, const Ringkeep__LoginRow *counters)
{
    struct hindered *h = arg;
    char text[ROLES_HINDRANCE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    (void)counters;
    if (key.size < ID_SIZE || memcmp(key.data, h->seen, ID_SIZE) == 0 ||
        query_keyring(h->view, key.data, &row) != ERR_OK) {
        return ERR_OK;
    }
    memcpy(h->seen, key.data, ID_SIZE);
    if (roles_hindrance(h->view, row, clock_wall_s(h->r->a->clock), text) && h->count++ == 0) {
        (void)snprintf(h->first, sizeof h->first, "keyring %s: %s", row->label, text);
    }
    return ERR_OK;
}

static void put_next_logins(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct hindered h = { .r = r };
    if (store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    h.view = view;
    if (query_each_login(view, bytes_of(NULL, 0), note_hindered, &h) == ERR_OK) {
        admin_number(r, "keyrings_without_login", h.count);
    }
    if (h.count > 0) {
        admin_text(r, "next", h.first);
    }
    if (h.count > 1) {
        admin_text(r, "next", "and others: see logins in ringkeep keyring list");
    }
}

/* Members that somebody has to look after; nothing is printed where there are none. */
static void put_next_members(struct admin_request *r, const struct tally *t)
{
    const struct {
        const char *names, *before, *after;
    } rows[] = {
        { t->away, "these members do not answer: ",
          ": start them, or look at their network; one that is lost for good: ringkeep member "
          "delete NAME" },
        { t->full, "the disk is full: ", ": make room there, no entries are taken until then" },
        { t->low, "the disk is nearly full: ", ": make room there" },
        { t->differing, "the state differs from the majority's: ",
          ": run ringkeep check there, on the stopped member's folder" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char text[NAMES + 256];
        if (rows[i].names[0] != '\0') {
            (void)snprintf(text, sizeof text, "%s%s%s", rows[i].before, rows[i].names,
                           rows[i].after);
            admin_text(r, "next", text);
        }
    }
}

/* Its time only rises: after clocks that had stood in the future it waits for them. */
static void put_next_clock(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    char text[256];
    const uint64_t now = clock_wall_s(r->a->clock);
    if (store_view_open(r->a->store, &view) != ERR_OK ||
        store_view_stamp(view) <= now + LIMIT_CLOCK_AHEAD_S) {
        return;
    }
    (void)snprintf(text, sizeof text,
                   "the cluster's time is %llu seconds ahead of this member's clock: set the "
                   "clocks right, then run: ringkeep cluster clock",
                   (unsigned long long)(store_view_stamp(view) - now));
    admin_text(r, "next", text);
}

/* An update of the members' packages that is not through: what is new is offered once the last
 * member has it. */
/* Whose end cuts off programs: known for a month before. */
static void put_next_expiry(struct admin_request *r)
{
    char text[LIMIT_NAME + 256];
    const struct expiry_found *f = r->a->periodic == NULL ? NULL : periodic_expiry(r->a->periodic);
    if (f == NULL || f->clients == 0) {
        return;
    }
    (void)snprintf(text, sizeof text,
                   "certificates of %u clients end within %u days, the first that of %s in %lld: "
                   "ringkeep client list --ending %u "
                   "names them; there, run ringkeep client renew",
                   f->clients, LIMIT_ENDING_DAYS, f->first, (long long)(f->first_s / 86400),
                   LIMIT_ENDING_DAYS);
    admin_text(r, "next", text);
}

static void put_next_version(struct admin_request *r, const struct tally *t)
{
    const uint32_t version = cluster_version(r->a->cluster);
    char text[512];
    if (t->newest > version && t->old[0] != '\0') {
        (void)snprintf(
            text, sizeof text,
            "the cluster stays at version %u until these members have the new release, too: %s",
            version, t->old);
        admin_text(r, "next", text);
    }
}

static void put_next(struct admin_request *r, const struct tally *t)
{
    const struct core_status *s = core_port_status(r->a->port);
    const enum core_state state = appliance_state(r->a);
    const bool member = cluster_is_member(r->a->cluster);
    if (!core_port_answering(r->a->port)) {
        admin_text(r, "next", "the core does not answer: look at ringkeep-hsm and its log");
        return;
    }
    if (s->unhealthy != 0) {
        admin_text(r, "next",
                   "the core failed its self-test and serves nothing: see ringkeep-hsm's log, then "
                   "its library and machine");
        return;
    }
    if (state == CORE_UNINITIALISED) {
        admin_text(r, "next", "run: ringkeep init LABEL");
        return;
    }
    if (!member && state >= CORE_MEMBER) {
        admin_text(r, "next",
                   "the core belongs to a cluster but this member's log does not: empty the core "
                   "and join again; run: ringkeep hsm zeroize zeroize");
        return;
    }
    if (!member) {
        admin_text(r, "next",
                   "run: ringkeep cluster create LABEL (or, for a cluster that there is: ringkeep "
                   "member join TOKEN, with the token of ringkeep member invite there)");
        return;
    }
    if (r->a->restoring) {
        admin_text(r, "next",
                   "a backup is being restored: if that fails, this member starts again, as empty "
                   "as before");
        return;
    }
    if (state < CORE_MEMBER && backups_cut_off(r->a)) {
        return; /* which is said */
    }
    if (backups_smk_is_lost(r->a)) {
        admin_text(
            r, "next",
            "this core has not the SMK of the data that are here. If another member has it, delete "
            "this one there and join it anew; if none has it, run: ringkeep smk restore SLOT");
        return;
    }
    if (state < CORE_MEMBER) {
        admin_text(
            r, "next",
            "this member was removed from the cluster; to use it again: stop it, delete its "
            "folders store and raft, start it; then ringkeep hsm zeroize zeroize; ringkeep init "
            "LABEL; ringkeep member join TOKEN, of ringkeep member invite at another member");
        return;
    }
    if (state != CORE_AUTHORIZED) {
        admin_text(
            r, "next",
            "run: ringkeep cluster authorize (an active member may also give the SMK by itself)");
    }
    put_next_votes(r, t);
    put_next_members(r, t);
    admin_access_put_next(r);
    put_next_clock(r);
    put_next_logins(r);
    if (cluster_in_divergence(r->a->cluster)) {
        admin_text(r, "next",
                   "the members' states differ and no majority says which is right; writes wait: "
                   "start the members that are down, or run ringkeep check on each");
    }
    if (cluster_is_damaged(r->a->cluster)) {
        admin_text(r, "next",
                   "this member's state was damaged: it fetches another member's and serves nobody "
                   "meanwhile");
    }
    if (r->a->clients != NULL && !client_listener_listening(r->a->clients)) {
        admin_text(
            r, "next",
            "the client door opens once this member is authorized and has a server certificate");
    }
    admin_audit_put_next(r);
    put_next_pair(r, t);
    put_next_version(r, t);
    put_next_expiry(r);
    custom_role_put_next(r);
    backups_put_next(r);
    if (s->mtk_in_state != 0) {
        admin_text(r, "next", MTK_TEXT);
    }
}

/* -- this member ------------------------------------------------------------------------- */

static void put_core(struct admin_request *r)
{
    const struct core_status *s = core_port_status(r->a->port);
    if (!core_port_answering(r->a->port)) {
        return;
    }
    admin_text(r, "self_test", s->unhealthy != 0 ? "FAILED" : "passed");
    admin_text(r, "isolated", s->isolated != 0 ? "yes" : "core not isolated");
    admin_text(r, "memory", s->locked != 0 ? "locked" : "not locked");
    admin_text(r, "mtk", s->mtk_in_state != 0 ? "in the core's own directory" : "elsewhere");
    admin_hex(r, "core", bytes_of(s->core_id, ID_SIZE));
    if (s->state != CORE_UNINITIALISED) {
        admin_put_fingerprint(r);
    }
    admin_number(r, "roster_version", s->membership_version);
    admin_number(r, "login_key_version", s->lk_version);
    admin_number(r, "handles", s->handles);
    admin_number(r, "password_checks_waiting", s->scrypt_waiting);
}

static void put_counters(struct admin_request *r)
{
    struct core_rings_stats stats = { 0 };
    if (r->a->rings != NULL) {
        stats = core_rings_stats(r->a->rings);
    }
    admin_number(r, "workers", stats.workers);
    admin_number(r, "lanes", stats.multibuf);
    admin_number(r, "worker_deaths", stats.worker_deaths);
    admin_number(r, "quarantined", stats.quarantined);
    admin_number(r, "lost_wakeups", stats.lost_wakeups);
    admin_number(r, "core_calls", stats.calls);
    admin_number(r, "sessions", sessions_count(r->a->sessions));
    admin_number(r, "logins_waiting", logins_waiting(r->a->logins));
    admin_number(r, "catalogue_bytes", catalogue_size(r->a->catalogue));
    admin_number(r, "connections",
                 r->a->clients == NULL ? 0 : client_listener_connections(r->a->clients));
    admin_text(r, "client_door",
               r->a->clients != NULL && client_listener_listening(r->a->clients) ? "open"
                                                                                 : "not open");
}

/* State on its way to this member, or from it. */
static void put_transfer(struct admin_request *r)
{
    struct cluster_transfer t;
    char text[96];
    cluster_transfer_status(r->a->cluster, &t);
    (void)snprintf(text, sizeof text, "%llu of %llu bytes", (unsigned long long)t.received,
                   (unsigned long long)t.size);
    admin_text(r, "fetching", t.fetching ? text : "no");
    admin_number(r, "serving_state_to", t.serving);
    if (t.text[0] != '\0') {
        admin_text(r, "fetch_failed", t.text);
    }
}

/* For keyrings with strict=lease; none while none of their keys is used. */
static void put_lease(struct admin_request *r)
{
    struct cluster_lease_state lease;
    cluster_lease_status(r->a->cluster, &lease);
    admin_number(r, "lease_ms", lease.left_ms);
    admin_number(r, "lease_renewals", lease.renewals);
}

static void put_log(struct admin_request *r)
{
    struct replica_status raft = { 0 };
    cluster_replica_status(r->a->cluster, &raft);
    admin_number(r, "term", raft.term);
    admin_number(r, "last", raft.last_index);
    admin_number(r, "snapshot", raft.snapshot_index);
    admin_number(r, "log_entries", raft.log_entries);
    admin_number(r, "log_bytes", raft.log_bytes);
    admin_number(r, "fetches", raft.fetches);
    admin_number(r, "committed", raft.commit_index);
    admin_number(r, "visible", raft.visible_index);
    put_contact(r, raft.contact_ms);
    put_lease(r);
    put_transfer(r);
}

/* What the walks over the store have found: bytes that changed on disk, which the kept digest
 * does not tell. */
static void put_scrub(struct admin_request *r)
{
    struct scrub now, last;
    char text[2 * STORE_KEY_MAX + 32];
    cluster_scrub_status(r->a->cluster, &now, &last);
    const bool damaged = last.differs || last.damaged > 0 || last.error != ERR_OK;
    admin_number(r, "scrubbed", last.walks);
    admin_number(r, "scrubbed_rows", last.rows);
    admin_text(r, "scrub", damaged ? "DAMAGED" : last.walks > 0 ? "sound" : "not yet through");
    for (unsigned i = 0; i < last.damaged && i < LIMIT_SCRUB_ROWS; i++) {
        scrub_row_text(&last.row[i], text, sizeof text);
        admin_text(r, "damaged_row", text);
    }
}

static void put_store(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t digest[DIGEST_SIZE], id[ID_SIZE];
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    store_view_digest(view, digest);
    admin_number(r, "applied", store_view_index(view));
    admin_hex(r, "digest", bytes_of(digest, sizeof digest));
    cluster_id(r->a->cluster, id);
    admin_hex(r, "cluster_id", bytes_of(id, ID_SIZE));
    cluster_recovery_epoch(r->a->cluster, id);
    admin_hex(r, "incarnation", bytes_of(id, ID_SIZE));
    admin_number(r, "cluster_version", cluster_version(r->a->cluster));
    if (query_cluster(view, &row) == ERR_OK) {
        admin_text(r, "label", row->label);
    }
    put_scrub(r);
}

static void put_reload(struct admin_request *r)
{
    char text[sizeof r->a->reload_error + 16];
    if (r->a->reload_error[0] != '\0') {
        (void)snprintf(text, sizeof text, "failed: %s", r->a->reload_error);
        admin_text(r, "reload", text);
        admin_text(r, "next",
                   "the last reload failed, and a restart may fail too: correct "
                   "ringkeepd.conf, verify it with ringkeep check, and reload");
    }
}

static void put_all(struct admin_request *r)
{
    struct tally t = { .voters = 1, .alive = 1 };
    admin_text(r, "name", r->a->settings->name);
    admin_text(r, "version", RINGKEEP_VERSION);
    admin_text(r, "state", state_text(r));
    put_core(r);
    admin_text(r, "strict_text", "by keyring, policy 52: see ringkeep keyring list");
    if (cluster_is_member(r->a->cluster)) {
        put_store(r);
        admin_deletion_status(r);
        put_log(r);
        backups_put_status(r);
        admin_access_put(r);
        put_members(r, &t);
    }
    admin_audit_put(r);
    put_counters(r);
    put_reload(r);
    put_next(r, &t);
    admin_done(r);
}

void admin_status(struct admin_request *r)
{
    admin_refresh(r, put_all);
}
