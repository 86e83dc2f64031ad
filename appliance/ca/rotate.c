/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `ca rotate start` and `end`. Each is one replicated command, which members and clients
 * then follow by themselves. Loop thread. */
#include <inttypes.h>
#include <stdio.h>

#include "appliance/command/handlers.h"
#include "appliance/ca/survey.h"
#include "appliance/command/preview.h"
#include "appliance/periodic/certificate.h"
#include "appliance/rollover/rollover.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define POLL_MS 100u

/* Delays the reply until this member's TLS files match the new stage, or a timeout. */
static void await_files(struct admin_request *r)
{
    struct ca_order *o = ca_order_read(r);
    if (o == NULL) {
        return;
    }
    if (r->a->ca_stage != ca_stage(o->cluster) && o->polls++ < LIMIT_CA_SPREAD_S * 1000 / POLL_MS) {
        admin_later(r, POLL_MS, await_files);
    } else {
        ca_report(r);
    }
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, await_files);
}

static void propose(struct admin_request *r, struct bytes record, Ringkeep__CaChange *change)
{
    const struct ca_order *o = r->state;
    Ringkeep__ClusterRecordPut m = RINGKEEP__CLUSTER_RECORD_PUT__INIT;
    m.record = wire_data(record);
    m.version = o->cluster->cluster_record_version + 1;
    m.ca = change;
    admin_propose(r, RINGKEEP__COMMAND__OP_CLUSTER_RECORD_PUT, &m, "saving the rotation",
                  on_committed);
}

/* -- start ------------------------------------------------------------------------------------ */

static enum ca_phase phase_wanted(const struct admin_request *r)
{
    if (admin_argument(r, "for_cause") != NULL) {
        return CA_FOR_CAUSE;
    }
    return CA_OVERLAP;
}

static void on_replaced(struct admin_request *r, const struct core_reply *core)
{
    const Ringkeep__ClusterRow *c = ((const struct ca_order *)r->state)->cluster;
    Ringkeep__CaChange change = RINGKEEP__CA_CHANGE__INIT;
    Ringkeep__CaRow row = *ca_of(c);
    ProtobufCBinaryData earlier[LIMIT_CA_EARLIER];
    BUF_SCOPED previous = { 0 };
    if (certificate_ca(r->a, ca_certificate(c, 0), &previous) != ERR_OK) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    for (size_t age = 0; age < LIMIT_CA_EARLIER; age++) {
        earlier[age] = wire_data(age == 0 ? buf_bytes(&previous) : ca_certificate(c, age));
    }
    row.generation++;
    row.phase = phase_wanted(r);
    row.started_s = clock_wall_s(r->a->clock);
    row.smk_created_s = row.started_s - rollover_smk_age_s(r->a, c);
    if (row.phase == CA_FOR_CAUSE) {
        row.smk_generation = rollover_of(c)->generation;
    }
    row.link = wire_data(core->section[CORE_OUT(CA_REPLACE, link)]);
    row.earlier = earlier;
    if (row.n_earlier < LIMIT_CA_EARLIER) {
        row.n_earlier = row.n_earlier + 1;
    } else {
        row.n_earlier = LIMIT_CA_EARLIER;
    }
    change.row = &row;
    change.blob = wire_data(core->section[CORE_OUT(CA_REPLACE, blob)]);
    change.certificate = wire_data(core->section[CORE_OUT(CA_REPLACE, certificate)]);
    propose(r, core->section[CORE_OUT(CA_REPLACE, cluster_record)], &change);
}

static void on_authorized(struct admin_request *r, const struct core_reply *core)
{
    const struct ca_order *o = r->state;
    const struct core_request q = { .command = CORE_CA_REPLACE,
                                    .handle = r->handle,
                                    .section = { wire_bytes(o->cluster->ca_blob),
                                                 wire_bytes(o->cluster->ca_cert) } };
    (void)core;
    admin_core(r, &q, "generating the new CA", on_replaced);
}

static void start(struct admin_request *r)
{
    const struct ca_order *o = ca_order_read(r);
    if (o == NULL) {
        return;
    }
    const struct core_request q = { .command = CORE_CA_START,
                                    .handle = r->handle,
                                    .number = phase_wanted(r),
                                    .section = { wire_bytes(o->cluster->cluster_record) } };
    if (rollover_of(o->cluster)->begin != NULL) {
        admin_fail(r, ERR_ROLLOVER,
                   "the members are still fetching the new SMK: try again in a few seconds, or see "
                   "ringkeep smk rollover status");
    } else if (q.number == CA_OVERLAP && ca_of(o->cluster)->phase != CA_IDLE) {
        admin_fail(r, ERR_WRONG_STATE,
                   "a rotation of the CA is in progress: see ringkeep ca rotate status");
    } else if (q.number == CA_FOR_CAUSE && !admin_ca_is_due(r->a, o->cluster)) {
        admin_fail(r, ERR_WRONG_STATE,
                   "a stolen SMK would open the new CA's key too. First, and at most a day before, "
                   "run: ringkeep smk rollover start --for-cause");
    } else if (r->dry_run) {
        admin_preview(
            r, "replace the CA and the login and ticket keys%s",
            q.number == CA_FOR_CAUSE
                ? ", end all logins, and lock out each client until it runs ringkeep client trust"
                : "; the previous ones stay valid until the rotation ends");
    } else {
        admin_core(r, &q, "starting the rotation", on_authorized);
    }
}

void admin_ca_start(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, start);
}

void admin_ca_start_preview(struct admin_request *r)
{
    start(r);
}

/* -- end -------------------------------------------------------------------------------------- */

static void on_ended(struct admin_request *r, const struct core_reply *core)
{
    const struct ca_order *o = r->state;
    Ringkeep__CaChange change = RINGKEEP__CA_CHANGE__INIT;
    Ringkeep__CaRow row = *ca_of(o->cluster);
    row.phase = CA_IDLE;
    row.link.len = 0;
    change.row = &row;
    propose(r, core->section[CORE_OUT(CA_END, cluster_record)], &change);
}

static bool is_early(const struct admin_request *r, char text[LIMIT_ERROR_TEXT])
{
    const struct ca_order *o = r->state;
    const uint64_t left_s = admin_ca_overlap_left_s(r->a, o->cluster);
    if (ca_of(o->cluster)->phase == CA_FOR_CAUSE) {
        (void)snprintf(text, LIMIT_ERROR_TEXT,
                       "exposed secrets remain (%u): see ringkeep ca rotate status, or discard "
                       "that list with --force",
                       o->secrets);
        return o->secrets > 0;
    }
    if (o->clients > 0) {
        (void)snprintf(text, LIMIT_ERROR_TEXT,
                       "clients without the new CA remain (%u): see ringkeep ca rotate status, or "
                       "lock them out with --force",
                       o->clients);
        return true;
    }
    (void)snprintf(text, LIMIT_ERROR_TEXT,
                   "logins may need the previous ticket key for another %" PRIu64
                   " minutes: wait, or use --force, after which some may have to log in again",
                   left_s / 60 + 1);
    return left_s > 0;
}

static bool end_proceeds(struct admin_request *r)
{
    const struct ca_order *o = r->state;
    struct admin_loss loss = { .kind = "cluster", .name = o->cluster->label };
    if (o->clients > 0 && ca_of(o->cluster)->phase != CA_FOR_CAUSE) {
        loss.signs = "the clients without the new CA will be locked out; 'ringkeep ca rotate "
                     "status' names them";
    }
    return admin_loss_proceeds(r, &loss);
}

static void on_surveyed(struct admin_request *r)
{
    const struct ca_order *o = r->state;
    char text[LIMIT_ERROR_TEXT];
    const struct core_request q = { .command = CORE_CA_END,
                                    .handle = r->handle,
                                    .section = { wire_bytes(o->cluster->cluster_record) } };
    if (ca_of(o->cluster)->phase == CA_IDLE) {
        admin_fail(r, ERR_WRONG_STATE,
                   "no rotation of the CA is in progress: see ringkeep ca rotate status");
    } else if (admin_argument(r, "force") == NULL && is_early(r, text)) {
        admin_fail(r, ERR_WRONG_STATE, text);
    } else if (!end_proceeds(r)) {
        return;
    } else if (r->dry_run) {
        admin_preview(
            r,
            "retire the previous CA and keys; clients without the new CA: %u; exposed secrets: %u",
            o->clients, o->secrets);
    } else {
        admin_core(r, &q, "ending the rotation", on_ended);
    }
}

static void end(struct admin_request *r)
{
    ca_survey(r, false, on_surveyed);
}

void admin_ca_end(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, end);
}

void admin_ca_end_preview(struct admin_request *r)
{
    end(r);
}
