/* SPDX-License-Identifier: Apache-2.0 */
/* `client doctor`: checks each member's reachability, identity, clock and version, and whether it
 * knows this client. */
#include "cli/health/doctor.h"

#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/link/conn.h"
#include "client/link/hello.h"
#include "proto/version.h"

#define SKEW_WARN_S 5u /* the same tolerance as for a joining member */
#define SKEW_FAIL_S 30u
#define ROUND_TRIPS 3u

struct visit {
    struct doctor *d;
    char addresses[2 * LIMIT_MEMBERS][LIMIT_ADDRESS];
    bool listed[2 * LIMIT_MEMBERS];           /* in the map of a member that serves */
    unsigned findings[2 * LIMIT_MEMBERS + 1]; /* where each address's findings begin */
    size_t count;
    unsigned reached, served;
    double round_trip_ms; /* to the member that is being visited */
};

static void add_address(struct visit *v, const char *address, bool listed)
{
    for (size_t i = 0; i < v->count; i++) {
        if (strcmp(v->addresses[i], address) == 0) {
            v->listed[i] = v->listed[i] || listed;
            return;
        }
    }
    if (v->count < 2 * (size_t)LIMIT_MEMBERS && strlen(address) < LIMIT_ADDRESS) {
        v->listed[v->count] = listed;
        (void)snprintf(v->addresses[v->count++], LIMIT_ADDRESS, "%s", address);
    }
}

static const char *const tls_advice[] = {
    [TLS_FAULT_OTHER] = "check that this is the cluster's client listener (port 1792); if so, "
                        "register this client again",
    [TLS_FAULT_EARLY] = "check the clocks of this machine and the member",
    [TLS_FAULT_EXPIRED] = "check this machine's clock; if it is right, the certificate has "
                          "expired: register this client again",
    [TLS_FAULT_OTHER_CA] = "ca.crt does not belong to this cluster: register this client again, or "
                           "after a CA rotation run ringkeep client trust",
    [TLS_FAULT_UNTRUSTED] = "the member does not trust this client's CA, so it belongs to another "
                            "cluster; register this client there",
    [TLS_FAULT_NOT_TLS] = "this port is not a Ringkeep client listener: the default is 1792",
};

static void report_unreached(struct doctor *d,
                             enum err e,
                             enum tls_fault fault,
                             const char *address)
{
    const char *text = client_text_get();
    if (e == ERR_TLS) {
        fault = fault == TLS_FAULT_NO_ROOT ? TLS_FAULT_OTHER_CA : fault;
        doctor_add_finding(d, e, DOCTOR_FAIL("tls", address, tls_advice[fault], NULL), "%s", text);
    } else {
        doctor_add_finding(
            d, ERR_UNREACHABLE,
            DOCTOR_WARN(
                "unreachable", address,
                "start the member, or repair the network; other members serve in the meantime",
                NULL),
            "is not responding: %s", text[0] == '\0' ? err_text(e) : text);
    }
}

static void check_clock(struct doctor *d, const char *address, const Ringkeep__Reply *reply)
{
    if (!reply->has_wall_s) {
        return;
    }
    const uint64_t here = clock_wall_s(clock_system());
    const bool ahead = here > reply->wall_s;
    const uint64_t skew = ahead ? here - reply->wall_s : reply->wall_s - here;
    if (skew > SKEW_WARN_S) {
        const bool fatal = skew > SKEW_FAIL_S;
        doctor_add_finding(
            d, fatal ? ERR_REFUSED : ERR_OK,
            DOCTOR_FINDING(fatal ? FINDING_CRITICAL : FINDING_WARNING, "clock", address,
                           "synchronize the clocks of this machine and the member with NTP", NULL),
            "this machine's clock is %llu s %s the member's%s", (unsigned long long)skew,
            ahead ? "ahead of" : "behind",
            fatal ? ": certificates and new login keys may seem out of date" : "");
    }
}

static void check_version(struct doctor *d, const char *address, const Ringkeep__Reply *reply)
{
    if (reply->software != NULL && strcmp(reply->software, RINGKEEP_VERSION) != 0) {
        doctor_add_finding(
            d, ERR_OK,
            DOCTOR_WARN("release", address, "upgrade both to the same version when possible", NULL),
            "runs Ringkeep %.32s, this is %s", reply->software, RINGKEEP_VERSION);
    }
}

/* Returns the responding member's own entry in its member map, or NULL. */
static const Ringkeep__MapMember *own_row(const Ringkeep__Reply *reply)
{
    for (size_t i = 0; reply->map != NULL && i < reply->map->n_members; i++) {
        const Ringkeep__MapMember *m = reply->map->members[i];
        if (reply->has_member_id &&
            bytes_equal(wire_bytes(m->member_id), wire_bytes(reply->member_id))) {
            return m;
        }
    }
    return NULL;
}

static void take_map(struct visit *v, const Ringkeep__Reply *reply, bool serves)
{
    for (size_t i = 0; reply->map != NULL && i < reply->map->n_members && i < LIMIT_MEMBERS; i++) {
        add_address(v, reply->map->members[i]->address, serves);
    }
}

static void take_hello(struct visit *v,
                       const char *address,
                       const char *group,
                       const Ringkeep__Reply *reply)
{
    struct doctor *d = v->d;
    const Ringkeep__MapMember *own = own_row(reply);
    const bool sealed = own != NULL && !own->authorized;
    if (reply->has_cluster_id &&
        !bytes_equal(wire_bytes(reply->cluster_id), bytes_of(d->config.cluster_id, ID_SIZE))) {
        doctor_add_finding(d, ERR_IDENTITY,
                           DOCTOR_FAIL("other-cluster", address,
                                       "correct [cluster] id and member in the configuration",
                                       NULL),
                           "is a member of another cluster");
        return;
    }
    take_map(v, reply, !sealed);
    check_clock(d, address, reply);
    check_version(d, address, reply);
    if (sealed) {
        doctor_add_finding(d, ERR_SEALED,
                           DOCTOR_WARN("sealed", address,
                                       "on that member, run: ringkeep cluster unseal",
                                       RINGKEEP("cluster", "unseal")),
                           "%.64s responds, but is not authorized to use keys", own->name);
        return;
    }
    v->served++;
    doctor_add_finding(d, ERR_OK, DOCTOR_OK("member", address),
                       "%.64s (round trip %.2f ms) responds, key exchange %s%s%.64s",
                       own == NULL ? "a member" : own->name, v->round_trip_ms, group,
                       reply->map != NULL && reply->map->affinity != NULL
                           ? (own != NULL && own->preferred ? ", of the affinity group "
                                                            : ", outside the affinity group ")
                           : "",
                       reply->map != NULL && reply->map->affinity != NULL ? reply->map->affinity
                                                                          : "");
}

/* Returns the shortest of a few pings, which leave out the handshake and the member's map. If none
 * is answered, returns the time that it has waited. */
static double time_round_trip(struct client_conn *conn)
{
    const struct clock *clock = clock_system();
    const uint64_t deadline_ms = client_now_ms() + LIMIT_CONNECT_MS;
    Ringkeep__Hello ping;
    uint64_t shortest_ns = UINT64_MAX;
    enum err e = ERR_OK;
    client_hello_init(&ping);
    ping.has_ping = ping.ping = true;
    for (unsigned i = 0; i < ROUND_TRIPS && e == ERR_OK; i++) {
        MESSAGE_SCOPED *arena = NULL;
        Ringkeep__Reply *reply = NULL;
        const uint64_t sent_ns = clock->mono_ns(clock->impl);
        e = client_conn_exchange(conn, FRAME_HELLO, &ping, deadline_ms, &arena, &reply);
        const uint64_t taken_ns = clock->mono_ns(clock->impl) - sent_ns;
        if (i == 0 || (e == ERR_OK && taken_ns < shortest_ns)) {
            shortest_ns = taken_ns;
        }
    }
    return (double)shortest_ns / 1e6;
}

static void send_hello(struct visit *v, struct client_conn *conn, const char *address)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    Ringkeep__Hello hello = RINGKEEP__HELLO__INIT;
    static char software[] = "ringkeep client doctor " RINGKEEP_VERSION;
    hello.major = PROTOCOL_MAJOR;
    hello.minor = PROTOCOL_MINOR;
    hello.software = software;
    enum err e = client_conn_exchange(conn, FRAME_HELLO, &hello, client_now_ms() + LIMIT_REQUEST_MS,
                                      &arena, &reply);
    if (e != ERR_OK) {
        report_unreached(v->d, e, tls_fault(conn->tls), address);
        return;
    }
    v->reached++;
    e = err_from_wire(reply->error);
    if (client_hello_is_too_old(reply)) {
        doctor_add_finding(v->d, ERR_PROTOCOL,
                           DOCTOR_FAIL("release", address,
                                       "upgrade that member, or use a client of " RELEASE_FLOOR
                                       " until then",
                                       NULL),
                           "runs a release before %s, which this client refuses", RELEASE_FLOOR);
    } else if (e == ERR_IDENTITY) {
        doctor_add_finding(v->d, e,
                           DOCTOR_FAIL("unknown-client", address,
                                       "register this client, on a member: ringkeep client "
                                       "register NAME --out DIR; or, if "
                                       "'app add' made it: ringkeep app replace NAME",
                                       RINGKEEP("client", "register", "NAME", "--out", "DIR")),
                           "does not know this client's certificate, or it was revoked");
    } else if (e == ERR_UNSUPPORTED) {
        doctor_add_finding(
            v->d, e,
            DOCTOR_FAIL("protocol", address, "install the library of the cluster's version", NULL),
            "uses a protocol version other than %u.%u", PROTOCOL_MAJOR, PROTOCOL_MINOR);
    } else if (e != ERR_OK) {
        doctor_add_finding(
            v->d, e, DOCTOR_WARN("member", address, reply->text == NULL ? "" : reply->text, NULL),
            "%s", err_text(e));
    } else {
        const char *group = tls_group_name(tls_group(conn->tls));
        v->round_trip_ms = time_round_trip(conn);
        take_hello(v, address, group, reply);
    }
}

static void visit_one(struct visit *v, const char *address)
{
    struct client_conn *conn = NULL;
    enum tls_fault fault = TLS_FAULT_OTHER;
    client_text_clear();
    const enum err e =
        client_conn_open(v->d->tls, address, client_now_ms() + LIMIT_CONNECT_MS, &conn, &fault);
    if (e != ERR_OK) {
        report_unreached(v->d, e, fault, address);
        return;
    }
    send_hello(v, conn, address);
    client_conn_close(conn, true);
}

/* Replaces the advice, and drops the command that it named. */
static void replace_advice(Ringkeep__Finding *f, const char *advice)
{
    char *copy = strdup(advice);
    if (copy != NULL) {
        free(f->detail);
        f->detail = copy;
    }
    while (copy != NULL && f->n_command > 0) {
        free(f->command[--f->n_command]);
    }
}

/* An address that fails and that the cluster does not list is usually a deleted member's, which
 * must be neither started nor unsealed. It can also be a proxy, or another name of a member. */
static void advise_on_unlisted(const struct visit *v)
{
    bool has_map = false;
    for (size_t i = 0; i < v->count; i++) {
        has_map = has_map || v->listed[i];
    }
    for (size_t i = 0; has_map && i < v->count; i++) {
        for (unsigned n = v->findings[i]; !v->listed[i] && n < v->findings[i + 1]; n++) {
            Ringkeep__Finding *f = v->d->report->findings[n];
            const enum err e = v->d->about[n].error;
            if (e != ERR_OK && e != ERR_REFUSED) { /* the latter is for the clock */
                replace_advice(f,
                               "the cluster has no member with this address: remove it from the "
                               "configuration, unless it is another name of a member or a proxy");
            }
        }
    }
}

bool doctor_members(struct doctor *d)
{
    struct visit *v = calloc(1, sizeof(*v));
    if (v == NULL) {
        return false;
    }
    v->d = d;
    for (size_t i = 0; i < d->config.member_count; i++) {
        add_address(v, d->config.members[i], false);
    }
    for (size_t i = 0; i < v->count; i++) { /* each member's map may add addresses */
        v->findings[i] = d->count;
        visit_one(v, v->addresses[i]);
    }
    v->findings[v->count] = d->count;
    advise_on_unlisted(v);
    const bool served = v->served > 0;
    if (v->reached == 0) {
        doctor_add_finding(d, ERR_UNREACHABLE, DOCTOR_FAIL("members", "members", "see above", NULL),
                           "none of %zu can be used", v->count);
    } else if (!served) {
        doctor_add_finding(d, ERR_SEALED, DOCTOR_FAIL("members", "members", "see above", NULL),
                           "none serves this client");
    }
    free(v);
    return served;
}
