/* SPDX-License-Identifier: Apache-2.0 */
/* The reasons why a running member cannot serve every key. Each member finds its own
 * (appliance/health/service/service.h) and reports it to the others. */
#ifndef RINGKEEP_PROTO_SERVICE_H
#define RINGKEEP_PROTO_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

/* Members exchange these numbers, so they never change. */
enum service_fault {
    SERVICE_OK, /* also if the member is merely sealed */
    SERVICE_TAMPER,
    SERVICE_CORE,
    SERVICE_SMK,
    SERVICE_LISTENER,
    SERVICE_CERTIFICATE,
    SERVICE_CLOCK,
    SERVICE_LOGIN_KEYS,
    SERVICE_BEHIND,
    SERVICE_LEADER,
    SERVICE_ACTIVATION,
    SERVICE_RECORD,
    SERVICE_STARTING,
    SERVICE_STALLED,
    SERVICE_STOPPING,
    SERVICE_SIGNATURES,
};

/* Whether the member serves no clients at all. */
bool service_fault_stops(uint32_t fault);
/* Returns "ok", or a phrase to print after the member's name. Accepts unknown numbers. */
const char *service_fault_text(uint32_t fault);

#endif
