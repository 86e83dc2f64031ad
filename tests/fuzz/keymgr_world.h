/* SPDX-License-Identifier: Apache-2.0 */
/* Fixture for the key manager's fuzz target: two cores of one cluster, handles of every kind, and
 * numbered valid request sections. If an input changes a core, it is restored from its state slots
 * before the next input. Single-threaded. */
#ifndef RINGKEEP_TESTS_FUZZ_KEYMGR_WORLD_H
#define RINGKEEP_TESTS_FUZZ_KEYMGR_WORLD_H

#include "tests/lib/fixture/keymgr.h"

/* Values for fuzz_section.item. An envelope is sealed with the challenge that precedes it in the
 * request. */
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
    WORLD_UNSEAL_KEY,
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
    struct fixture_run run; /* the peer unsealing from the core */
    uint8_t ticket[264], krso_ticket[264], signed_heartbeat[128], challenge[16], envelope[593],
        age[8];
    uint64_t handle[WORLD_HANDLES];
    bool peer_used; /* set by any code that calls the peer */
};
void world_make(struct world *w);
/* Restores both cores if an input changed them. */
void world_restore(struct world *w);
/* Returns a handle of this enum world_handle kind, or 0 if the core refuses to open it. */
uint64_t world_handle(struct world *w, unsigned which);
struct bytes world_item(void *world, unsigned item);

#endif
