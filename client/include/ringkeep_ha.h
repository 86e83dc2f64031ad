/* SPDX-License-Identifier: Apache-2.0 */
/* libringkeep: HA groups (docs/operations/ha-groups.md). ringkeep_slots lists each group as a
 * virtual slot, whose id takes the place of a keyring id. */
#ifndef RINGKEEP_HA_H
#define RINGKEEP_HA_H

#include "ringkeep.h"

#ifdef __cplusplus
extern "C" {
#endif

#define RINGKEEP_HA_MEMBERS 10u
struct ringkeep_ha_member {
    uint8_t keyring_id[16];
    char label[33];
    unsigned cluster; /* the cluster's number in the configuration */
    bool standby;
    bool behind;   /* lacks a change that another member has; known after a login */
    int error;     /* 0 if the member is reachable */
    uint64_t uses; /* key operations that it served for this client */
};
struct ringkeep_ha_state {
    unsigned count;
    struct ringkeep_ha_member member[RINGKEEP_HA_MEMBERS];
};
/* Contacts and compares the group's members. Returns ERR_NOTFOUND if group_id is not an HA
 * group. */
RINGKEEP_API int ringkeep_ha_state(struct ringkeep_client *c,
                                   const uint8_t group_id[16],
                                   struct ringkeep_ha_state *out);

/* A change succeeds once the reachable members have it. This lists the members that the calling
 * thread's changes have missed since its last call, and returns their number, which is 0 for a real
 * keyring. It contacts none. Call it before the thread changes another group. */
RINGKEEP_API unsigned ringkeep_ha_missed(struct ringkeep_client *c,
                                         const uint8_t group_id[16],
                                         struct ringkeep_ha_state *out);
/* Among the fields of ringkeep_named_configure: the settings change although a member is down,
 * unless that trims the key or gives an ordinary key its first settings. */
#define RINGKEEP_SET_WHERE_REACHABLE 0x10000u

struct ringkeep_ha_sync {
    bool prune; /* remove the tombstones if every member is reachable and has applied them */
    /* Optional. Receives each object that a member would not store, change or destroy. For a
     * named key or the masking key, the object has only a label. */
    void (*on_refused)(void *arg,
                       const char *member,
                       const struct ringkeep_object *object,
                       const char *why);
    void *arg;
    uint64_t copied, changed, destroyed, refused; /* output: object counts */
    unsigned absent;                              /* output: members that took no part */
};
/* Brings the reachable members up to date with each other. Requires a KRCO login. */
RINGKEEP_API int ringkeep_ha_synchronize(struct ringkeep_client *c,
                                         const uint8_t group_id[16],
                                         struct ringkeep_ha_sync *sync);

#ifdef __cplusplus
}
#endif
#endif
