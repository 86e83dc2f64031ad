/* SPDX-License-Identifier: Apache-2.0 */
/* Manages a client's per-keyring state and frees the client. Call with the lock held. */
#include "client/link/state.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "client/link/agent.h"
#include "client/link/authorization.h"
#include "client/link/reseal.h"

#define BOOT_CHECK_MS 1000u

void client_update_clock(struct ringkeep_client *c)
{
    const struct clock *clock = clock_system();
    c->now_us = clock->mono_ns(clock->impl) / 1000u;
    c->now_ms = c->now_us / 1000u;
    if (c->now_ms >= c->boot_check_ms) {
        c->boot_check_ms = c->now_ms + BOOT_CHECK_MS;
        c->boot_ahead_ms = clock_boot_ms(clock) - c->now_ms;
        client_renewal_tick(&c->renewal, clock_wall_s(clock));
        client_authorizations_expire(c);
    }
}

struct client_keyring *client_keyring_find(struct ringkeep_client *c,
                                           const uint8_t id[ID_SIZE],
                                           bool create)
{
    size_t count = 0;
    for (struct client_keyring *k = c->keyrings; k != NULL; k = k->next) {
        if (memcmp(k->id, id, ID_SIZE) == 0) {
            return k;
        }
        count++;
    }
    if (!create || count >= LIMIT_ASSIGNMENTS_PER_CLIENT) {
        return NULL;
    }
    struct client_keyring *k = calloc(1, sizeof(*k));
    if (k != NULL) {
        memcpy(k->id, id, ID_SIZE);
        k->next = c->keyrings;
        c->keyrings = k;
    }
    return k;
}

void client_login_forget(struct client_login *l)
{
    client_agent_end(&l->agent);
    buf_drop(&l->ticket);
    buf_drop(&l->scope);
    secret_drop(&l->relogin.password);
    stc_known_drop(&l->known);
    client_authorizations_drop(l);
    client_reseals_drop(l->reseals);
    bytes_wipe(l, sizeof(*l));
}

void client_reset_epoch(struct ringkeep_client *c)
{
    c->have_recovery_epoch = false;
    c->epoch_has_login = false;
    c->index = 0;
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) { /* fetch the map again */
        c->members[i].map_taken = 0;
        c->members[i].map_reported = 1;
    }
    for (struct client_keyring *k = c->keyrings; k != NULL; k = k->next) {
        client_catalogue_drop(k->catalogue);
        k->catalogue = NULL;
    }
}

void client_state_free(struct ringkeep_client *c)
{
    while (c->keyrings != NULL) {
        struct client_keyring *k = c->keyrings;
        c->keyrings = k->next;
        client_catalogue_drop(k->catalogue);
        client_login_forget(&k->login);
        free(k);
    }
    client_mux_drop(c);
    free(c->slots.slot);
    buf_drop(&c->spki);
    tls_context_close(c->tls);
    client_trust_drop(&c->trust);
    (void)pthread_mutex_destroy(&c->mutex);
    free(c);
}
