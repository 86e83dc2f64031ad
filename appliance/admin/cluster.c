/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the commands that bring a member into service: `challenge`, `init`, `cluster create`,
 * `cluster unseal` and `cluster unseal-from-peer`. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/admin/relay.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/admin/preflight.h"
#include "appliance/backup/backup.h"
#include "appliance/client_listener/listener.h"
#include "appliance/command/step.h"
#include "appliance/task/core_port.h"
#include "appliance/periodic/periodic.h"
#include "base/crypt/digest.h"
#include "base/crypt/x509.h"
#include "base/text.h"
#include "proto/envelope.h"

#include <command.pb-c.h>

#include "proto/state.h"
#include "proto/wire.h"

#define FINGERPRINT 12u
#define FINGERPRINT_KEY 8u

/* Adds the core's fingerprint: six words from its identity key's hash, and the key's first
 * bytes. */
void admin_put_fingerprint(struct admin_request *r)
{
    uint8_t hash[DIGEST_SIZE];
    char words[ENVELOPE_WORDS_TEXT(FINGERPRINT)];
    const struct core_status *s = core_port_status(r->a->port);
    const struct bytes id = bytes_of(s->id_pub, sizeof s->id_pub);
    digest_sha256(&id, 1, hash);
    envelope_words(hash, FINGERPRINT, words);
    admin_text(r, "fingerprint", words);
    admin_hex(r, "fingerprint_hex", bytes_of(s->id_pub, FINGERPRINT_KEY));
}

/* Reads the `label` argument. Returns whether it has 1 to `max` bytes and no control characters. */
static bool label_of(const struct admin_request *r, size_t max, const char **out)
{
    const char *label = admin_argument(r, "label");
    const size_t size = label == NULL ? 0 : strlen(label);
    *out = label;
    return size > 0 && size <= max && !text_has_control(bytes_of(label, size));
}

/* -- challenge ------------------------------------------------------------------------ */

static void on_challenge(struct admin_request *r, const struct core_reply *core)
{
    const struct core_status *s = core_port_status(r->a->port);
    admin_data(r, "challenge", core->section[CORE_OUT(CHALLENGE, challenge)]);
    admin_data(r, "ak", bytes_of(s->ak_pub, sizeof s->ak_pub));
    admin_data(r, "id", bytes_of(s->id_pub, sizeof s->id_pub));
    admin_data(r, "core", bytes_of(s->core_id, sizeof s->core_id));
    admin_data(r, "cluster", bytes_of(s->cluster_id, sizeof s->cluster_id));
    admin_number(r, "state", s->state);
    if (core->section[CORE_OUT(CHALLENGE, offer)].size > 0) {
        admin_data(r, "suite_offer", core->section[CORE_OUT(CHALLENGE, offer)]);
    }
    if (core->section[CORE_OUT(CHALLENGE, login_key)].size > 0) {
        admin_data(r, "login_key", core->section[CORE_OUT(CHALLENGE, login_key)]);
        admin_data(r, "identities", core->section[CORE_OUT(CHALLENGE, identities)]);
    }
    admin_done(r);
}

static void ask_challenge(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_CHALLENGE };
    if (!core_port_answering(r->a->port)) {
        admin_fail(r, ERR_TIMEOUT,
                   "the core is not responding: check that ringkeep-hsm is running");
        return;
    }
    admin_core(r, &q, "requesting a challenge", on_challenge);
}

static void on_voucher(struct admin_request *r, const struct core_reply *core)
{
    admin_data(r, "voucher", core->section[CORE_OUT(VOUCH, voucher)]);
    admin_refresh(r, ask_challenge);
}

void admin_challenge(struct admin_request *r)
{
    struct core_request q = { .command = CORE_VOUCH };
    if (admin_relay(r)) {
        return;
    }
    if (admin_argument_data(r, "vouch_for", &q.section[CORE_IN(VOUCH, question)])) {
        admin_core(r, &q, "vouching for the other member's core", on_voucher);
    } else {
        admin_refresh(r, ask_challenge);
    }
}

/* -- init --------------------------------------------------------------------------------- */

/* A member that has a cluster's data can neither create a cluster nor join one as it is. */
static void put_next_after_init(struct admin_request *r)
{
    if (backups_smk_is_lost(r->a)) {
        backups_put_next_lost_smk(r);
    } else if (cluster_is_member(r->a->cluster)) {
        admin_step(r, TODO("read-status", NULL, RINGKEEP("status")),
                   "this member still has a cluster's data; for the next step, ");
    } else {
        admin_step(r, TODO_NAMING("join-or-create", NULL, RINGKEEP("cluster", "create", "LABEL")),
                   "run: ringkeep cluster create LABEL (or, to join an existing cluster: ringkeep "
                   "member join TOKEN, with a token from ringkeep member invite)");
    }
}

/* Reports HSM policy 15 (so_reset), since this is the last chance to enable it without data
 * loss. */
static void on_first_policies(struct admin_request *r, const struct core_reply *core)
{
    char off[256];
    (void)snprintf(off, sizeof off,
                   "off (HSM policy 15, so_reset): a lost or locked CO or keyring password cannot "
                   "be reset. To allow resets, run this before %s or member join: ringkeep policy "
                   "set --policy 15=1",
                   backups_smk_is_lost(r->a) ? "smk restore" : "cluster create");
    admin_text(r, "resets",
               admin_find_resets(core)
                   ? "on (HSM policy 15, so_reset): the PO can reset the CO's password, and a KRSO "
                     "can reset its KRCO's"
                   : off);
    put_next_after_init(r);
    admin_done(r);
}

static void init_done(struct admin_request *r)
{
    const struct core_status *s = core_port_status(r->a->port);
    const struct core_request q = { .command = CORE_POLICIES };
    admin_hex(r, "core", bytes_of(s->core_id, sizeof s->core_id));
    admin_put_fingerprint(r);
    admin_core(r, &q, "reading the HSM policies", on_first_policies);
}

static void on_init(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_refresh(r, init_done);
}

void admin_init(struct admin_request *r)
{
    struct core_request q = { .command = CORE_INIT };
    const char *label = NULL;
    if (!label_of(r, LIMIT_LABEL, &label)) {
        admin_fail(r, ERR_USAGE, "the label must have 1 to 32 characters");
        return;
    }
    if (admin_envelope(r, "so", &q.section[CORE_IN(INIT, challenge)],
                       &q.section[CORE_IN(INIT, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "the HSM SO password is missing");
        return;
    }
    q.section[CORE_IN(INIT, label)] = bytes_of_text(label);
    (void)admin_argument_data(r, "policies", &q.section[CORE_IN(INIT, policies)]);
    admin_core(r, &q, "initializing the core", on_init);
}

/* -- cluster create ---------------------------------------------------------------------------- */

/* The error message for a core left behind by an interrupted `cluster create`. */
static const char *interrupted_create_text(void)
{
    return "the core belongs to a cluster, but the Raft log has none: move raft/, store/ and core/ "
           "away, restart the member, and run ringkeep init again";
}

struct create {
    uint8_t cluster_id[ID_SIZE], domain_id[ID_SIZE], recovery_epoch[ID_SIZE], member_id[ID_SIZE];
    struct buf membership, record;
    Ringkeep__MemberRow member;
};

static void drop_create(void *state)
{
    struct create *c = state;
    buf_drop(&c->membership);
    buf_drop(&c->record);
}

static void on_policies(struct admin_request *r, const struct core_reply *core)
{
    admin_text(r, "resets",
               admin_find_resets(core)
                   ? "on (HSM policy 15, so_reset): the PO can reset a forgotten CO password; the "
                     "recovery shares can reset the PO's after 'ringkeep po allow-reset on'"
                   : "off (HSM policy 15, so_reset), permanently: a forgotten CO password "
                     "cannot be reset. While the cluster holds no keys, you can start over without "
                     "loss and let the PO reset the CO: ringkeep policy set --policy 15=1");
    admin_step(
        r, TODO("register-client", NULL, RINGKEEP("client", "register", "NAME", "--out", "DIR")),
        "keep the cluster secret, which every joining member needs; then ");
    admin_done(r);
}

static void created(struct admin_request *r)
{
    const struct create *c = r->state;
    const struct core_request q = { .command = CORE_POLICIES };
    admin_hex(r, "cluster_id", bytes_of(c->cluster_id, ID_SIZE));
    admin_hex(r, "domain_id", bytes_of(c->domain_id, ID_SIZE));
    admin_hex(r, "member_id", bytes_of(c->member_id, ID_SIZE));
    admin_put_fingerprint(r);
    const bool open = r->a->clients != NULL && client_listener_listening(r->a->clients);
    admin_text(r, "client_door",
               open ? state_listener_text(STATE_LISTENER_OPEN)
                    : "not open yet: see ringkeep status");
    admin_core(r, &q, "reading the HSM policies", on_policies);
}

/* Ignores errors: the cluster already exists, and periodic.c retries the certificate. */
static void on_certificate(void *arg, enum err e)
{
    struct admin_request *r = arg;
    (void)e;
    periodic_run(r->a->periodic);
    created(r);
}

static void make_certificate(struct admin_request *r)
{
    if (r->a->periodic == NULL) {
        created(r);
        return;
    }
    certificate_renew(periodic_certificate(r->a->periodic), on_certificate, r);
}

static void on_created(void *arg, enum err e, const char *text)
{
    struct admin_request *r = arg;
    if (e != ERR_OK) {
        admin_fail(r, e, text != NULL && text[0] != '\0' ? text : interrupted_create_text());
        return;
    }
    r->next = make_certificate;
    admin_refresh(r, make_certificate);
}

static void on_ca(struct admin_request *r, const struct core_reply *core)
{
    struct create *c = r->state;
    Ringkeep__ClusterInit m = RINGKEEP__CLUSTER_INIT__INIT;
    random_fill(r->a->random, c->recovery_epoch, ID_SIZE);
    ringkeep__member_row__init(&c->member);
    cluster_self_row(r->a->cluster, c->member_id, &c->member);
    m.cluster_id = wire_array(c->cluster_id, ID_SIZE);
    m.recovery_epoch = wire_array(c->recovery_epoch, ID_SIZE);
    m.domain_id = wire_array(c->domain_id, ID_SIZE);
    m.membership = wire_data(buf_bytes(&c->membership));
    m.cluster_record = wire_data(buf_bytes(&c->record));
    m.member = &c->member;
    m.ca_blob = wire_data(core->section[CORE_OUT(CA_CREATE, blob)]);
    m.ca_cert = wire_data(core->section[CORE_OUT(CA_CREATE, certificate)]);
    m.label = wire_text(admin_argument(r, "label"));
    r->doing = "saving the cluster";
    const enum err e = cluster_create(r->a->cluster, c->member_id, &m, on_created, r);
    if (e != ERR_OK) {
        on_created(r, e, NULL);
    }
}

static void on_cluster(struct admin_request *r, const struct core_reply *core)
{
    struct create *c = r->state;
    if (core->section[CORE_OUT(CLUSTER_CREATE, cluster_id)].size != ID_SIZE ||
        core->section[CORE_OUT(CLUSTER_CREATE, domain_id)].size != ID_SIZE) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    memcpy(c->cluster_id, core->section[CORE_OUT(CLUSTER_CREATE, cluster_id)].data, ID_SIZE);
    memcpy(c->domain_id, core->section[CORE_OUT(CLUSTER_CREATE, domain_id)].data, ID_SIZE);
    if (buf_append(&c->membership, core->section[CORE_OUT(CLUSTER_CREATE, membership)],
                   LIMIT_MEMBERSHIP) != ERR_OK ||
        buf_append(&c->record, core->section[CORE_OUT(CLUSTER_CREATE, cluster_record)],
                   LIMIT_RECORD) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    const struct core_request q = { .command = CORE_CA_CREATE,
                                    .section = { bytes_of_text(admin_argument(r, "label")) } };
    admin_core(r, &q, "creating the cluster's CA", on_ca);
}

static void create_logged_in(struct admin_request *r)
{
    static const char *const purposes[] = { "po", "co", "domain" };
    struct core_request q = { .command = CORE_CLUSTER_CREATE, .handle = r->handle };
    uint8_t hash[X509_SPKI_HASH];
    enum err e = admin_find_own_spki(r, hash);
    for (size_t i = 0; i < 3 && e == ERR_OK; i++) {
        e = admin_envelope(r, purposes[i], &q.section[2 * i], &q.section[2 * i + 1]);
    }
    if (e != ERR_OK) {
        admin_fail(r, e, e == ERR_USAGE ? "a password envelope is missing" : NULL);
        return;
    }
    q.section[CORE_IN(CLUSTER_CREATE, spki_hash)] = bytes_of(hash, sizeof hash);
    q.section[CORE_IN(CLUSTER_CREATE, label)] = bytes_of_text(admin_argument(r, "label"));
    admin_core(r, &q, "creating the cluster in the core", on_cluster);
}

static void create_checked(struct admin_request *r)
{
    struct create *c = r->state;
    const struct core_status *s = core_port_status(r->a->port);
    if (cluster_is_member(r->a->cluster)) {
        admin_fail(r, ERR_WRONG_STATE,
                   "this member already belongs to a cluster: to use it in another one, first run "
                   "ringkeep member remove");
        return;
    }
    if (s->state >= CORE_MEMBER) {
        admin_fail(r, ERR_WRONG_STATE, interrupted_create_text());
        return;
    }
    if (!admin_preflight(r, r->a->settings->disk_floor)) {
        return;
    }
    memcpy(c->member_id, s->core_id, ID_SIZE);
    admin_login(r, "so", ROLE_HSM_SO, create_logged_in);
}

void admin_cluster_create(struct admin_request *r)
{
    const char *label = NULL;
    if (!label_of(r, LIMIT_LABEL, &label)) {
        admin_fail(r, ERR_USAGE, "the label must have 1 to 32 characters");
        return;
    }
    if (admin_state(r, sizeof(struct create), drop_create) != NULL) {
        admin_refresh(r, create_checked);
    }
}

/* -- authorize -------------------------------------------------------------------------------- */

static void authorized(struct admin_request *r)
{
    const struct cluster_core *core = core_port_cluster(r->a->port);
    const bool is_authorized = core->authorized(core->impl);
    admin_text(r, "state",
               state_member_text(is_authorized ? STATE_MEMBER_AUTHORIZED : STATE_MEMBER_SEALED));
    admin_put_fingerprint(r);
    if (is_authorized) {
        periodic_run(r->a->periodic);
    }
    admin_done(r);
}

static void authorize_logged_in(struct admin_request *r)
{
    admin_refresh(r, authorized);
}

void admin_authorize(struct admin_request *r)
{
    admin_login(r, "co", ROLE_CO, authorize_logged_in);
}

/* -- cluster unseal-from-peer ------------------------------------------------------------- */

/* Asks the other members for the SMK. This needs no login, because the donors' cores decide from
 * the membership list, the signed heartbeat and the time window. */
void admin_peer_unseal(struct admin_request *r)
{
    const struct cluster_core *core = core_port_cluster(r->a->port);
    const bool is_authorized = core->authorized(core->impl);
    admin_text(r, "state",
               state_member_text(is_authorized ? STATE_MEMBER_AUTHORIZED : STATE_MEMBER_SEALED));
    if (!is_authorized) {
        cluster_peer_unseal(r->a->cluster);
        admin_text(
            r, "next",
            "the SMK was requested from the other members; check the result with ringkeep status");
    }
    admin_done(r);
}
