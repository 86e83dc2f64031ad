/* SPDX-License-Identifier: Apache-2.0 */
/* See keymgr_world.h. */
#include "tests/fuzz/keymgr_world.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/core.h"
#include "proto/policy.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/keymgr_hooks.h"

#define FIRST "first password"
#define PASSWORD "password of the keyring"
#define DONE(call) fuzz_must((call) == ERR_OK, #call)

static void save(const struct fixture *c, struct world_slots *s)
{
    struct stat st;
    for (unsigned i = 0; i < 2; i++) {
        fuzz_must(fstat(c->fd[i], &st) == 0, "a slot can be looked at");
        s->size[i] = (size_t)st.st_size;
        free(s->data[i]);
        s->data[i] = malloc(s->size[i] + 1);
        fuzz_must(s->data[i] != NULL && pread(c->fd[i], s->data[i], s->size[i], 0) == st.st_size,
                  "a slot can be read");
    }
}

static bool changed(const struct fixture *c, const struct world_slots *s)
{
    static uint8_t now[1u << 20];
    for (unsigned i = 0; i < 2; i++) {
        const ssize_t n = pread(c->fd[i], now, sizeof now, 0);
        if (n < 0 || (size_t)n != s->size[i] || memcmp(now, s->data[i], s->size[i]) != 0) {
            return true;
        }
    }
    return false;
}

static void put_back(struct fixture *c, const struct world_slots *s)
{
    for (unsigned i = 0; i < 2; i++) {
        fuzz_must(ftruncate(c->fd[i], 0) == 0 &&
                      pwrite(c->fd[i], s->data[i], s->size[i], 0) == (ssize_t)s->size[i],
                  "a slot can be written");
    }
    DONE(fixture_restart(c));
}

static uint64_t open_public(struct world *w)
{
    struct fixture_reply r;
    const struct bytes sections[] = { bytes_of(w->keyring.record, w->keyring.size),
                                      bytes_of(fixture_spki, 32) };
    fixture_ask(&w->core, CORE_OPEN_PUBLIC, 0, 0, sections, 2, &r);
    return r.number;
}

/* Handles are opened lazily, because each login writes the core's state twice. The login may fail
 * if the input has changed the core. */
uint64_t world_handle(struct world *w, unsigned which)
{
    static const struct {
        unsigned role;
        const char *pin;
    } logins[WORLD_HANDLES] = { [WORLD_SO] = { RECORD_HSM_SO, FIXTURE_SO },
                                [WORLD_PO] = { RECORD_PO, FIXTURE_PO },
                                [WORLD_CO] = { RECORD_CO, FIXTURE_CO } };
    uint64_t *handle = &w->handle[which];
    if (*handle != 0 || which == WORLD_NONE) {
        return *handle;
    }
    if (which == WORLD_PUBLIC) {
        *handle = open_public(w);
    } else if (which == WORLD_SESSION || which == WORLD_KRSO) {
        (void)keymgr_fixture_open(&w->core, &w->keyring,
                                  which == WORLD_KRSO ? w->krso_ticket : w->ticket, fixture_spki,
                                  handle);
    } else {
        (void)fixture_login_core(&w->core, logins[which].role, logins[which].pin, handle);
    }
    return *handle;
}

/* Creates a dual-identity keyring, sets the KRSO and KRCO passwords, and saves a ticket for
 * each. */
static void make_keyring(struct world *w)
{
    uint64_t krso = 0;
    fixture_must_keyring(&w->core, KEYMGR_IDENTITY_DUAL, FIRST, &w->keyring);
    DONE(fixture_password(&w->core, &w->keyring, RECORD_KRSO, FIRST, PASSWORD, 0));
    DONE(fixture_handle(&w->core, &w->keyring, RECORD_KRSO, PASSWORD, &krso));
    DONE(fixture_role_set(&w->core, &w->keyring, krso, RECORD_KRCO, FIRST, 0));
    DONE(fixture_password(&w->core, &w->keyring, RECORD_KRCO, FIRST, PASSWORD, 0));
    DONE(fixture_login(&w->core, &w->keyring, RECORD_KRCO, PASSWORD, w->ticket));
    DONE(fixture_login(&w->core, &w->keyring, RECORD_KRSO, PASSWORD, w->krso_ticket));
}

void world_make(struct world *w)
{
    memset(w, 0, sizeof *w);
    fixture_init(&w->core);
    fixture_init(&w->peer);
    fixture_must_initialise(&w->core);
    fixture_must_create(&w->core);
    fixture_must_initialise(&w->peer);
    fixture_must_join(&w->core, &w->peer);
    make_keyring(w);
    fixture_must_invite(&w->core, 3600, &w->invite);
    fixture_signed_heartbeat(&w->peer, w->signed_heartbeat);
    DONE(fixture_restart(&w->peer)); /* peer unsealing needs a sealed core */
    DONE(fixture_peer_unseal_begin(&w->peer, &w->run));
    /* Nothing drains these audit logs, so a full log must not block requests. */
    keymgr_test_policy(w->core.keymgr, POLICY_HSM_AUDIT_FULL, 0);
    keymgr_test_policy(w->peer.keymgr, POLICY_HSM_AUDIT_FULL, 0);
    save(&w->core, &w->core_slots);
    save(&w->peer, &w->peer_slots);
}

void world_restore(struct world *w)
{
    if (changed(&w->core, &w->core_slots)) {
        put_back(&w->core, &w->core_slots);
        memset(w->handle, 0, sizeof w->handle);
        DONE(fixture_login_core(&w->core, RECORD_CO, FIXTURE_CO, &w->handle[WORLD_CO]));
    }
    if (w->peer_used) {
        put_back(&w->peer, &w->peer_slots);
        DONE(fixture_peer_unseal_begin(&w->peer, &w->run));
        w->peer_used = false;
    }
}

/* -- items ------------------------------------------------------------------------ */

static const struct {
    unsigned command, role;
    bool by_lk;
    const char *pin, *new_pin;
} pins[WORLD_ITEMS] = {
    [WORLD_SO_LOGIN] = { 1, 1, false, FIXTURE_SO, NULL },
    [WORLD_PO_LOGIN] = { 1, 3, false, FIXTURE_PO, NULL },
    [WORLD_CO_LOGIN] = { 1, 4, false, FIXTURE_CO, NULL },
    [WORLD_KRCO_LOGIN] = { 1, 6, true, PASSWORD, NULL },
    [WORLD_KRCO_CHANGE] = { 2, 6, true, PASSWORD, "another password" },
    [WORLD_SO_SET] = { 3, 1, false, NULL, FIXTURE_SO },
    [WORLD_KRCO_SET] = { 3, 6, true, NULL, FIRST },
    [WORLD_DOMAIN_SET] = { 3, 0, false, NULL, FIXTURE_DOMAIN },
    [WORLD_UNSEAL_KEY] = { ENVELOPE_UNSEAL, 0, false, "the first unseal key of 32 bytes", NULL },
};

static struct bytes seal(struct world *w, unsigned item)
{
    struct fixture_envelope e;
    struct fixture_pin p = { .by_lk = pins[item].by_lk,
                             .command = pins[item].command,
                             .role = pins[item].role,
                             .pin = pins[item].pin,
                             .new_pin = pins[item].new_pin,
                             .ts = fixture_ts };
    fixture_status(&w->core);
    if (p.role >= RECORD_KRSO) {
        p.kr_id = w->keyring.id;
        p.client_spki = p.command == 3 ? NULL : fixture_spki;
    } else {
        p.kr_id = p.role == RECORD_PO || p.role == RECORD_CO ? w->core.status.cluster_id
                                                             : w->core.status.core_id;
    }
    if (p.by_lk && w->core.status.state != CORE_AUTHORIZED) {
        return bytes_of(NULL, 0);
    }
    memcpy(e.challenge, w->challenge, sizeof e.challenge);
    fixture_seal_with(&w->core, &p, &e);
    memcpy(w->envelope, e.envelope, sizeof w->envelope);
    return bytes_of(w->envelope, sizeof w->envelope);
}

static struct bytes generate_challenge(struct world *w)
{
    fixture_challenge(&w->core, w->challenge);
    return bytes_of(w->challenge, sizeof w->challenge);
}

static struct bytes age(struct world *w)
{
    put_u64(w->age, w->core.boot_ms);
    return bytes_of(w->age, sizeof w->age);
}

struct bytes world_item(void *world, unsigned item)
{
    static const uint8_t id[16] = "id of a request", zero[1];
    struct world *w = world;
    const struct bytes fixed[WORLD_ITEMS] = {
        [WORLD_RECORD] = bytes_of(w->keyring.record, w->keyring.size),
        [WORLD_TICKET] = bytes_of(w->ticket, sizeof w->ticket),
        [WORLD_SPKI] = bytes_of(fixture_spki, 32),
        [WORLD_KEYRING_ID] = bytes_of(w->keyring.id, ID_SIZE),
        [WORLD_REQUEST_ID] = bytes_of(id, sizeof id),
        [WORLD_CLUSTER_RECORD] = bytes_of(w->core.record, w->core.record_size),
        [WORLD_MEMBERSHIP] = bytes_of(w->core.membership, w->core.membership_size),
        [WORLD_SIGNED_HEARTBEAT] = bytes_of(w->signed_heartbeat, sizeof w->signed_heartbeat),
        [WORLD_J_REQUEST] = bytes_of(w->run.request, sizeof w->run.request),
        [WORLD_M1] = bytes_of(w->run.m1, sizeof w->run.m1),
        [WORLD_M2] = bytes_of(w->run.m2, sizeof w->run.m2),
        [WORLD_M3] = bytes_of(w->run.m3, sizeof w->run.m3),
        [WORLD_M4] = bytes_of(w->run.m4, sizeof w->run.m4),
        [WORLD_INVITE] = bytes_of(w->invite.sealed, sizeof w->invite.sealed),
        [WORLD_ZERO] = bytes_of(zero, sizeof zero),
        [WORLD_LABEL] = bytes_of_text("label"),
    };
    if (item >= WORLD_ITEMS) {
        return bytes_of(NULL, 0);
    }
    if (item == WORLD_CHALLENGE) {
        return generate_challenge(w);
    }
    if (item == WORLD_AGE) {
        return age(w);
    }
    return pins[item].command != 0 ? seal(w, item) : fixed[item];
}
