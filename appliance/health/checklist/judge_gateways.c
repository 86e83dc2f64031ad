/* SPDX-License-Identifier: Apache-2.0 */
/* The check of the gateways. A running gateway confirms its logins every second, so it always has a
 * connection to some member. One that hangs keeps its connections, so silent ones do not count. */
#include <stdio.h>
#include <string.h>

#include "appliance/health/checklist/internal.h"
#include "appliance/client_listener/listener.h"
#include "base/crypt/x509.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define GATEWAYS_WANTED 2u
#define SILENT_MS                                                                                  \
    45000u /* outlasts the 30 s between probes of a keyring that forbids refreshes                 \
            */
_Static_assert(CHECKLIST_GATEWAYS <= 64, "a set of gateways fits into uint64_t");

bool gateway_is_name(const char *client)
{
    return bytes_start_with(bytes_of_text(client), "gateway-");
}

/* -- a member's connections -- */

bool gateways_include(const struct connected_gateways *list, const uint8_t id[DIGEST_SIZE])
{
    for (unsigned i = 0; i < list->count; i++) {
        if (memcmp(list->id[i], id, DIGEST_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

struct listing {
    const struct watched_gateways *known;
    struct connected_gateways *list;
    uint64_t now_ms;
};

static void note_connection(void *arg, const struct client *c)
{
    const struct listing *l = arg;
    struct connected_gateways *list = l->list;
    bool wanted = gateway_is_name(c->name);
    for (unsigned i = 0; i < l->known->count && !wanted; i++) {
        const struct watched_gateway *g = &l->known->gateway[i];
        wanted = memcmp(g->id, c->spki_hash, DIGEST_SIZE) == 0 ||
                 memcmp(g->previous, c->spki_hash, DIGEST_SIZE) == 0;
    }
    if (!wanted || l->now_ms - c->heard_ms >= SILENT_MS) {
        return;
    }
    if (c->is_older) {
        (void)snprintf(list->old, sizeof list->old, "%s", c->name);
    }
    if (gateways_include(list, c->spki_hash)) {
        return;
    }
    if (list->count == CHECKLIST_GATEWAYS) {
        list->complete = false;
    } else {
        memcpy(list->id[list->count++], c->spki_hash, DIGEST_SIZE);
    }
}

void gateways_list_connected(const struct checklist *c, struct connected_gateways *out)
{
    const struct appliance *a = c->task.a;
    *out = (struct connected_gateways){ .complete = true };
    if (a->clients != NULL) {
        client_listener_each(a->clients, note_connection,
                             &(struct listing){ &c->watch.known, out, clock_mono_ms(a->clock) });
    }
}

const char *checklist_old_gateway(const struct appliance *a)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; a->checklist != NULL && i < count; i++) {
        const struct surveyed *s = survey_find(a->checklist, members[i].raft_id);
        if (s != NULL && members[i].alive && s->facts.gateways.old[0] != '\0') {
            return s->facts.gateways.old;
        }
    }
    return NULL;
}

bool checklist_has_heard_all(const struct appliance *a, uint64_t since_ms)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; a->checklist != NULL && i < count; i++) {
        const struct surveyed *s = survey_find(a->checklist, members[i].raft_id);
        if (s == NULL || s->answered_ms < since_ms) {
            return false;
        }
    }
    return true;
}

/* -- the store -- */

/* A client's assignments are adjacent, so only the last gateway can be this one. */
static bool is_last(const struct gateway_scan *s, const uint8_t id[DIGEST_SIZE])
{
    return s->count > 0 && memcmp(s->gateway[s->count - 1].id, id, DIGEST_SIZE) == 0;
}

void gateway_scan_client(struct gateway_scan *s,
                         const uint8_t id[DIGEST_SIZE],
                         const Ringkeep__ClientRow *row,
                         uint64_t now_s)
{
    int64_t left_s = 0;
    if (s->count == CHECKLIST_GATEWAYS || is_last(s, id)) {
        return;
    }
    struct gateway *g = &s->gateway[s->count++];
    memcpy(g->id, id, DIGEST_SIZE);
    memcpy(g->previous, row->previous.len == DIGEST_SIZE ? row->previous.data : id, DIGEST_SIZE);
    (void)snprintf(g->name, sizeof g->name, "%s", row->name);
    g->expired =
        x509_cert_remaining_s(wire_bytes(row->cert), now_s, &left_s) == ERR_OK && left_s <= 0;
}

void gateway_scan_keyring(struct gateway_scan *s,
                          const uint8_t client[DIGEST_SIZE],
                          const uint8_t keyring_id[ID_SIZE])
{
    for (unsigned i = 0; i < CHECKLIST_GATEWAY_KEYRINGS; i++) {
        struct served_keyring *k = &s->served[i];
        if (k->gateways == 0 || memcmp(k->id, keyring_id, ID_SIZE) == 0) {
            memcpy(k->id, keyring_id, ID_SIZE);
            k->gateways++;
            k->listed |= is_last(s, client) ? UINT64_C(1) << (s->count - 1) : 0;
            return;
        }
    }
    s->overflowed = true;
}

/* -- the verdict -- */

enum presence { PRESENT, ABSENT, UNANSWERED, UNLISTED };

static enum presence presence_of(const struct evidence *e, const struct gateway *g)
{
    enum presence result = ABSENT;
    for (unsigned i = 0; i < e->count; i++) {
        const struct facts *f = e->facts[i];
        if (f == NULL) {
            result = result == ABSENT ? UNANSWERED : result;
        } else if (!f->gateways.complete) {
            result = UNLISTED;
        } else if (gateways_include(&f->gateways, g->id) ||
                   gateways_include(&f->gateways, g->previous)) {
            return PRESENT;
        }
    }
    return result;
}

static void advise_another(struct verdict *v, const char *label)
{
    verdict_fix_word(v, "ringkeep-gateway setup --address HOST --keyring ", label);
    verdict_fix(v, " --kit KIT");
}

static void judge_keyring(const struct evidence *e,
                          struct verdict *v,
                          const struct served_keyring *k,
                          const char *label)
{
    const struct gateway_scan *s = &e->clients->gateways;
    const struct gateway *failed = NULL;
    unsigned count[UNLISTED + 1] = { 0 };
    count[UNLISTED] = k->gateways - (unsigned)__builtin_popcountll(k->listed);
    for (unsigned i = 0; i < s->count; i++) {
        if (((k->listed >> i) & 1u) != 0) {
            const struct gateway *g = &s->gateway[i];
            const enum presence presence = g->expired ? ABSENT : presence_of(e, g);
            count[presence]++;
            failed = presence == ABSENT ? g : failed;
        }
    }
    if (count[PRESENT] + count[UNLISTED] >= GATEWAYS_WANTED) {
        if (count[PRESENT] < GATEWAYS_WANTED && v->examined[0] == '\0') {
            verdict_examined(v, "looked only at the assignments of some gateways, because there "
                                "are too many");
        }
    } else if (k->gateways < GATEWAYS_WANTED) {
        verdict_problem(v, "keyring %s has only one gateway: add one on another member", label);
        advise_another(v, label);
    } else if (failed == NULL || k->gateways - count[ABSENT] >= GATEWAYS_WANTED) {
        v->incomplete = true;
    } else if (failed->expired) {
        verdict_problem(v,
                        "keyring %s lacks a second working gateway: the client certificate of "
                        "%s has expired, so replace that gateway",
                        label, failed->name);
        advise_another(v, label);
    } else {
        verdict_problem(v,
                        "keyring %s lacks a second working gateway: %s is not connected to any "
                        "member, or hangs; if it is gone for good, add another",
                        label, failed->name);
        verdict_fix(v, "systemctl restart ringkeep-gateway");
        CHECK_APPEND(v->fix_on, "%s", failed->name);
        v->where = FIX_THERE;
    }
}

void judge_gateways(const struct evidence *e, struct verdict *v)
{
    const struct gateway_scan *s = &e->clients->gateways;
    bool any = false;
    v->incomplete = s->overflowed;
    for (unsigned i = 0; i < CHECKLIST_GATEWAY_KEYRINGS && !v->found; i++) {
        ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
        const struct served_keyring *k = &s->served[i];
        if (k->gateways > 0 && query_keyring(e->view, k->id, &keyring) == ERR_OK) {
            any = true;
            judge_keyring(e, v, k, keyring->label);
        }
    }
    if (!any) {
        verdict_examined(v, "found no keyring that is assigned to a gateway");
    }
}
