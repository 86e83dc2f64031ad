/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the first reason why this member cannot serve every key. */
#include "appliance/health/service/service.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/client_listener/listener.h"
#include "appliance/audit/export/export.h"
#include "appliance/health/service/marked_keys.h"
#include "appliance/rollover/rollover.h"
#include "appliance/state/tamper.h"
#include "appliance/task/core_port.h"
#include "base/crypt/x509.h"
#include "base/stall.h"
#include "keyring/store/query.h"
#include "proto/envelope.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define RECHECK_MS 200u
#define SEARCH_MS 20u         /* between the chunks of a search for marked keys */
#define RETRY_MS 1000u        /* delay before checking the same keyring again */
#define REFUSED_MS 5000u      /* extra delay after a refused record, which is logged */
#define SCAN_MS 60000u        /* scan interval; an unseal or new ticket keys cut it short */
#define SCAN_ROWS 256u        /* keyrings read before other work gets a turn */
#define LOGIN_KEY_VERSION 32u /* offset of the version in a login key statement */

/* A scan of the keyrings for a lapsed role activation. It stops at the first such keyring. */
struct scan {
    enum service_fault result;
    uint64_t lk_version, due_ms;
    uint8_t cursor[ID_SIZE + 1]; /* a keyring's id; including the extra byte seeks past it */
    size_t cursor_size;
};

struct service {
    struct appliance *a; /* NULL after service_close */
    uv_timer_t timer;
    bool asking, closed;
    struct scan scan;
    struct marked_keys marked;
    unsigned role;
    char asked[LIMIT_LABEL + 1], lapsed[LIMIT_LABEL + 1];
};

/* -- activations ------------------------------------------------------------------------------ */

static void continue_scan(struct service *s);

static void on_lapsed(void *arg, enum err e, const struct core_reply *reply)
{
    struct service *s = arg;
    s->asking = false;
    if (s->closed) {
        free(s);
        return;
    }
    if (s->a == NULL || s->scan.cursor_size == 0 || (e != ERR_OK && e != ERR_REFUSED)) {
        return; /* the service is closing, or a later check will retry */
    }
    if (e != ERR_OK || reply->number != 0) {
        s->scan.result = e == ERR_OK ? SERVICE_ACTIVATION : SERVICE_RECORD;
        if (e != ERR_OK) {
            s->scan.due_ms += REFUSED_MS;
        }
        s->role = e == ERR_OK ? (unsigned)reply->number : 0;
        memcpy(s->lapsed, s->asked, sizeof s->lapsed);
        return;
    }
    s->scan.cursor_size = ID_SIZE + 1;
    continue_scan(s);
}

static void on_turn(void *arg)
{
    static const struct core_reply none_lapsed;
    on_lapsed(arg, ERR_OK, &none_lapsed);
}

/* Has the core check the next record that may hold an activation. ERR_NOTFOUND at the end. */
static enum err ask_next(struct service *s)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct scan *scan = &s->scan;
    TRY(store_view_open(s->a->store, &view));
    for (unsigned i = 0; i < SCAN_ROWS; i++, scan->cursor_size = ID_SIZE + 1) {
        ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
        struct bytes key, value;
        struct blob_record_header h;
        TRY(store_seek(view, STORE_KEYRINGS, bytes_of(NULL, 0),
                       bytes_of(scan->cursor, scan->cursor_size), &key, &value));
        TRY(rows_unpack(STORE_KEYRINGS, value, &row));
        memcpy(scan->cursor, key.data, ID_SIZE);
        if (blob_record_parse(wire_bytes(row->record), BLOB_RECORD, &h) == ERR_OK && h.has_annex) {
            const struct core_request q = { .command = CORE_PED_LAPSED,
                                            .section = { wire_bytes(row->record) } };
            scan->cursor_size = ID_SIZE;
            (void)snprintf(s->asked, sizeof s->asked, "%s", row->label);
            return core_call(s->a->core, &q, LIMIT_CALL_MS, on_lapsed, s);
        }
    }
    return appliance_later(s->a, 0, on_turn, s);
}

static void continue_scan(struct service *s)
{
    const enum err e = ask_next(s);
    s->asking = e == ERR_OK;
    s->scan.due_ms = clock_mono_ms(s->a->clock) + (e == ERR_NOTFOUND ? SCAN_MS : RETRY_MS);
    if (e == ERR_NOTFOUND) {
        s->scan.result = SERVICE_OK;
        s->scan.cursor_size = 0;
    }
}

static enum service_fault activation_fault(struct service *s)
{
    const uint64_t lk_version = core_port_status(s->a->port)->lk_version;
    if (s->scan.lk_version != lk_version) {
        s->scan = (struct scan){ .result = SERVICE_STARTING, .lk_version = lk_version };
    }
    if (!s->asking && clock_mono_ms(s->a->clock) >= s->scan.due_ms) {
        continue_scan(s);
    }
    return s->scan.result;
}

const char *service_lapsed(const struct appliance *a, unsigned *role)
{
    *role = a->service->role;
    return a->service->lapsed;
}

/* -- the other faults ------------------------------------------------------------------------- */

const char *service_certificate_problem(const struct appliance *a, const char *path)
{
    BUF_SCOPED der = { 0 };
    int64_t left_s = 0;
    const uint64_t now_s = clock_wall_s(a->clock);
    if (x509_cert_read(path, &der) != ERR_OK || x509_cert_is_current(buf_bytes(&der), now_s) ||
        x509_cert_remaining_s(buf_bytes(&der), now_s, &left_s) != ERR_OK) {
        return NULL;
    }
    if (left_s <= 0) {
        return "has expired";
    }
    return "is not valid yet";
}

static bool is_invalid(const struct appliance *a, const char *file)
{
    char path[SETTINGS_PATH + 64];
    settings_tls_path(a->settings, file, path, sizeof path);
    return service_certificate_problem(a, path) != NULL;
}

static enum err note_login_key(void *arg, struct bytes key, const Ringkeep__MemberRow *m)
{
    uint64_t *newest = arg;
    (void)key;
    if (m->login_key.len == ENVELOPE_LOGIN_KEY) {
        const uint64_t version = get_u64(m->login_key.data + LOGIN_KEY_VERSION);
        if (version > *newest) {
            *newest = version;
        }
    }
    return ERR_OK;
}

/* Whether no leader is known although all members are up. `status` reports a down member itself. */
static bool lacks_leader(const struct appliance *a)
{
    struct cluster_member members[LIMIT_MEMBERS];
    struct replica_status raft = { 0 };
    cluster_replica_status(a->cluster, &raft);
    bool lacks = raft.leader_id == 0;
    unsigned count = 0;
    if (lacks) {
        count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    }
    for (unsigned i = 0; i < count; i++) {
        lacks = lacks && members[i].alive;
    }
    return lacks;
}

/* Without a marked key nothing is refused yet. */
static bool refuses_signatures(struct service *s, const struct store_view *view)
{
    if (s->a->audit == NULL || audit_export_status(s->a->audit)->core.refuses_signatures == 0) {
        s->marked = (struct marked_keys){ .found = false };
        return false;
    }
    return marked_keys_exist(&s->marked, view, clock_mono_ms(s->a->clock));
}

static enum service_fault unsealed_fault(struct service *s, const struct store_view *view)
{
    const struct appliance *a = s->a;
    const struct core_status *core = core_port_status(a->port);
    struct cluster_transfer transfer;
    uint64_t newest = 0;
    if (core_port_hangs(a->port)) {
        return SERVICE_STALLED; /* the core waits for nothing but its state and its audit ring */
    }
    if (!rollover_serves(a, view, 0)) {
        return SERVICE_SMK;
    }
    if (a->clients != NULL && !client_listener_listening(a->clients)) {
        return SERVICE_LISTENER;
    }
    if (is_invalid(a, "ca.crt") || is_invalid(a, "server.crt")) {
        return SERVICE_CERTIFICATE;
    }
    if (core->clock_ahead_s > 0) {
        return SERVICE_CLOCK;
    }
    if (query_each_member(view, bytes_of(NULL, 0), note_login_key, &newest) == ERR_OK &&
        newest > core->lk_version) {
        return SERVICE_LOGIN_KEYS;
    }
    cluster_transfer_status(a->cluster, &transfer);
    if (transfer.fetching || cluster_currency(a->cluster) == CLUSTER_BEHIND) {
        return SERVICE_BEHIND;
    }
    if (lacks_leader(a)) {
        return SERVICE_LEADER;
    }
    if (cluster_currency(a->cluster) != CLUSTER_CURRENT) {
        return SERVICE_BEHIND;
    }
    const enum service_fault fault = activation_fault(s);
    if (fault == SERVICE_OK && refuses_signatures(s, view)) {
        return SERVICE_SIGNATURES;
    }
    return fault;
}

/* Returns a sealed member's fault, or SERVICE_OK if `cluster unseal` is all that it needs. */
static enum service_fault sealed_fault(const struct appliance *a, const struct store_view *view)
{
    struct tamper_state tamper;
    tamper_state_read(a, view, &tamper);
    if (tamper.next != NULL) {
        return SERVICE_TAMPER;
    }
    const struct core_status *core = core_port_status(a->port);
    if (core_port_answering(a->port) && core->unhealthy == 0 && core->state >= CORE_MEMBER) {
        return SERVICE_OK;
    }
    return SERVICE_CORE;
}

static void on_timer(uv_timer_t *timer)
{
    (void)service_check(((const struct service *)timer->data)->a);
}

static enum service_fault find_fault(struct service *s,
                                     const struct store_view *view,
                                     bool unsealed)
{
    if (s->a->stopping.begun) {
        return SERVICE_STOPPING;
    }
    if (stall_now() != STALL_NONE) {
        return SERVICE_STALLED; /* early, because the other checks use the disk */
    }
    rollover_save_held(s->a);
    if (!unsealed) {
        return sealed_fault(s->a, view);
    }
    return unsealed_fault(s, view);
}

enum service_fault service_check(const struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct service *s = a->service;
    if (s == NULL || !cluster_is_member(a->cluster) || store_view_open(a->store, &view) != ERR_OK) {
        return SERVICE_OK;
    }
    const bool unsealed = core_port_answering(a->port) && appliance_state(a) == CORE_AUTHORIZED;
    if (!unsealed) {
        s->scan.lk_version = 0;
    }
    const enum service_fault fault = find_fault(s, view, unsealed);
    core_port_set_service(a->port, fault);
    if (fault != SERVICE_OK || !unsealed) {
        (void)uv_timer_start(&s->timer, on_timer, RECHECK_MS, 0);
    } else if (s->marked.searching) {
        (void)uv_timer_start(&s->timer, on_timer, SEARCH_MS, 0);
    }
    return fault;
}

enum err service_open(struct appliance *a)
{
    struct service *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->a = a;
    s->timer.data = s;
    (void)uv_timer_init(a->loop, &s->timer); /* does not fail for a new timer */
    a->service = s;
    return ERR_OK;
}

static void on_closed(uv_handle_t *timer)
{
    struct service *s = timer->data;
    s->closed = true;
    if (!s->asking) {
        free(s);
    }
}

void service_close(struct appliance *a)
{
    if (a->service != NULL) {
        a->service->a = NULL;
        uv_close((uv_handle_t *)&a->service->timer, on_closed);
        a->service = NULL;
    }
}
