/* SPDX-License-Identifier: Apache-2.0 */
/* Two cores of one cluster for the keeper's fuzz target: handles of every kind, and
 * good pieces of requests by number. A world that an input changed is put back from
 * its state slots before the next one. One thread. */
#ifndef RINGKEEP_TESTS_FUZZ_KEYMGR_WORLD_H
#define RINGKEEP_TESTS_FUZZ_KEYMGR_WORLD_H

#include "tests/lib/fixture/keymgr.h"

/* What fuzz_section.item may name. Envelopes are sealed with the challenge that
 * stands before them in the request. */
enum world_item {
    WORLD_CHALLENGE = 1,
    WORLD_SO_LOGIN,
    WORLD_PO_LOGIN,
    WORLD_CO_LOGIN,
    WORLD_KRCO_LOGIN,
    WORLD_KRCO_CHANGE,
    WORLD_SO_SET,
    WORLD_KRCO_SET,
    WORLD_DOMAIN_SET,
    WORLD_RECORD,
    WORLD_TICKET,
    WORLD_SPKI,
    WORLD_KEYRING_ID,
    WORLD_REQUEST_ID,
    WORLD_CLUSTER_RECORD,
    WORLD_MEMBERSHIP,
    WORLD_SIGNED_HEARTBEAT,
    WORLD_J_REQUEST,
    WORLD_M1,
    WORLD_M2,
    WORLD_M3,
    WORLD_M4,
    WORLD_AGE,
    WORLD_INVITE,
    WORLD_ZERO,
    WORLD_LABEL,
    WORLD_ITEMS
};
enum world_handle {
    WORLD_NONE,
    WORLD_SO,
    WORLD_PO,
    WORLD_CO,
    WORLD_SESSION,
    WORLD_PUBLIC,
    WORLD_KRSO,
    WORLD_HANDLES
};

struct world_slots {
    uint8_t *data[2];
    size_t size[2];
};
struct world {
    struct fixture core, peer;
    struct world_slots core_slots, peer_slots;
    struct keymgr_fixture_keyring keyring; /* with a KRSO and a KRCO */
    struct fixture_invite invite;
    struct fixture_run run; /* an inheritance of the peer from the core */
    uint8_t ticket[264], krso_ticket[264], signed_heartbeat[128], challenge[16], envelope[593],
        age[8];
    uint64_t handle[WORLD_HANDLES];
    bool peer_used; /* set by whoever asks the peer */
};
void world_make(struct world *w);
/* Puts both cores back where an input left a trace in them. */
void world_restore(struct world *w);
/* 0 where the core refuses. */
uint64_t world_handle(struct world *w, unsigned which);
struct bytes world_item(void *world, unsigned item);

#endif
