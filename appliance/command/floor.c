/* SPDX-License-Identifier: Apache-2.0 */
/* Admits administrative commands while the cluster version is below the floor (floor.h). */
#include "appliance/command/floor.h"

#include <stdio.h>
#include <string.h>

#include "appliance/state/tamper.h"
#include "keyring/store/version_hold.h"
#include "proto/finding.h"
#include "proto/version.h"

#define RISE_WAIT_MS 10000u /* covers an election after the members' start */

static bool is_command(const struct admin_request *r, const char *command)
{
    return strcmp(r->row->command, command) == 0;
}

/* Members that have moved need `member address` to form a majority. */
bool floor_concerns(const struct admin_request *r)
{
    const bool changes =
        r->row->state == CORE_MEMBER && !r->row->read_only && !is_command(r, "member address");
    return (changes || r->row->state == CORE_AUTHORIZED) && appliance_is_below_floor(r->a);
}

bool floor_is_held(const struct appliance *a)
{
    return appliance_is_below_floor(a) && version_hold_is(a->store, true);
}

bool floor_delays(const struct admin_request *r)
{
    return floor_concerns(r) && !floor_is_held(r->a) &&
           task_remaining_ms(&r->task) > LIMIT_ADMIN_MS - RISE_WAIT_MS;
}

enum err floor_check(const struct admin_request *r, char *text, size_t text_size)
{
    struct tamper_state tamper;
    TRY(appliance_state_check(r->a, CORE_MEMBER));
    if (!is_command(r, "cluster finalize") || r->who->kind != ADMIN_LOCAL || r->who->relayed) {
        floor_advice(r->a, text, text_size);
        return ERR_SEALED;
    }
    tamper_state_now(r->a, &tamper);
    if (tamper.next != NULL) { /* root on such a machine is not to be trusted */
        (void)snprintf(text, text_size, "end the hold on another member; %s", tamper.next);
        finding_append_run(text, text_size, tamper.command);
        return ERR_TAMPERED;
    }
    return ERR_OK;
}

const char *const *floor_step(const struct appliance *a, char *text, size_t text_size)
{
    static const char *const finalize[] = { "ringkeep", "cluster", "finalize", NULL };
    const uint32_t version = cluster_version(a->cluster);
    if (floor_is_held(a)) {
        (void)snprintf(text, text_size,
                       "this member stays sealed while the cluster version is held at %u, because "
                       "it needs version %u; to end the hold, as root on this member, ",
                       version, CLUSTER_VERSION_FLOOR);
    } else {
        (void)snprintf(
            text, text_size,
            "this member stays sealed until the cluster version has risen from %u to "
            "%u, which happens once a majority of the members run release " RELEASE_FLOOR
            " or later, reach each other and have free disk space (docs/operations/old-data.md)",
            version, CLUSTER_VERSION_FLOOR);
    }
    return floor_is_held(a) ? finalize : NULL;
}

void floor_advice(const struct appliance *a, char *text, size_t text_size)
{
    finding_append_run(text, text_size, floor_step(a, text, text_size));
}
