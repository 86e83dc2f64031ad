/* SPDX-License-Identifier: Apache-2.0 */
/* Describes why a member cannot serve every key. */
#include "proto/service.h"

#define SERVICE_STOPPED "serves no clients: "
#define SERVICE_LIMITED "cannot serve every key: "

bool service_fault_stops(uint32_t fault)
{
    return fault >= SERVICE_TAMPER && fault <= SERVICE_CERTIFICATE;
}

const char *service_fault_text(uint32_t fault)
{
    static const char *const texts[] = {
        [SERVICE_OK] = "ok",
        [SERVICE_TAMPER] = (SERVICE_STOPPED "tamper response keeps it out of service"),
        [SERVICE_CORE] = (SERVICE_STOPPED "its core has failed or was erased"),
        [SERVICE_SMK] = (SERVICE_STOPPED "its core does not use the current SMK"),
        [SERVICE_LISTENER] = (SERVICE_STOPPED "its client listener is closed"),
        [SERVICE_CERTIFICATE] = (SERVICE_STOPPED "its certificate is not valid now"),
        [SERVICE_CLOCK] = (SERVICE_LIMITED "its core's time is ahead, so it refuses logins"),
        [SERVICE_LOGIN_KEYS] = (SERVICE_LIMITED "it lacks the current ticket and login keys"),
        [SERVICE_BEHIND] = (SERVICE_LIMITED "its data may be out of date"),
        [SERVICE_LEADER] = (SERVICE_LIMITED "it knows no leader, so logins wait"),
        [SERVICE_ACTIVATION] = (SERVICE_LIMITED "a role's activation has ended there"),
        [SERVICE_RECORD] = (SERVICE_LIMITED "its core refuses a keyring's record"),
        [SERVICE_STARTING] = (SERVICE_LIMITED "it is still checking its keyrings"),
        [SERVICE_STALLED] = (SERVICE_LIMITED "its disk is not responding"),
        [SERVICE_STOPPING] = (SERVICE_LIMITED "it is stopping, so it refuses logins"),
        [SERVICE_SIGNATURES] =
            (SERVICE_LIMITED "its audit log is too full for marked keys to sign"),
    };
    if (fault < sizeof texts / sizeof texts[0]) {
        return texts[fault];
    }
    return SERVICE_LIMITED "see its own status";
}
