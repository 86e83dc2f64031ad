/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's access to its core: adapts struct core to the interface that cluster/ uses (struct
 * cluster_core), and caches the core's status. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_CORE_PORT_H
#define RINGKEEP_APPLIANCE_TASK_CORE_PORT_H

#include "cluster/cluster.h"
#include "hsm-sim/driver/core_client.h"

struct core_port;
typedef void (*core_port_cb)(void *arg);

enum err core_port_open(const struct core *core, struct core_port **out) MUST_USE;
const struct cluster_core *core_port_cluster(struct core_port *p);
/* The core interface for the whole daemon. It honors core_port_hold. */
const struct core *core_port_core(const struct core_port *p);

/* After a recovery the core still accepts earlier tickets. While the hold is set, the core is
 * treated as sealed, and operations that need an authorized core fail with ERR_SEALED without
 * reaching it. A CO login with KEYMGR_RENEW ends the hold. */
void core_port_hold(struct core_port *p, bool holds);
bool core_port_holds(const struct core_port *p);
/* These store the core's audit status, as read by the export, for reporting to other members. */
void core_port_set_audit_classes(struct core_port *p, uint32_t classes);
void core_port_set_audit_blocks(struct core_port *p, uint32_t blocks);
/* Stores the latest enum service_fault, for reporting to other members. */
void core_port_set_service(struct core_port *p, uint32_t fault);
uint32_t core_port_service(const struct core_port *p);
/* Rereads from the launcher which process keeps restarting, for reporting to other members. */
void core_port_read_restarting(struct core_port *p);

/* Returns the core's last reported status, which is all zeros before its first reply. */
const struct core_status *core_port_status(const struct core_port *p);
/* False before the first STATUS reply, and after CORE_PORT_MISSES consecutive failures. */
bool core_port_answering(const struct core_port *p);
/* Whether the last STATUS request timed out, after LIMIT_REQUEST_MS. */
bool core_port_hangs(const struct core_port *p);
#define CORE_PORT_MISSES 5u
/* Sends STATUS and calls done (may be NULL) once, whatever the result. One request runs at a time;
 * up to CORE_PORT_WAITERS further callers wait for the next reply. */
#define CORE_PORT_WAITERS 64u
void core_port_refresh(struct core_port *p, core_port_cb done, void *arg);
/* Registers a callback for when the core changes state, or starts or stops responding. */
void core_port_on_change(struct core_port *p, core_port_cb cb, void *arg);

#endif
