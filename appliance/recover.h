/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeepd --config FILE --recover [CODE]` continues a cluster from this stopped member after
 * permanent loss of the quorum (docs/operations/disaster-recovery.md). Without the confirmation
 * code it changes nothing, and prints what may be lost and the code to proceed. */
#ifndef RINGKEEP_APPLIANCE_RECOVER_H
#define RINGKEEP_APPLIANCE_RECOVER_H

#include "appliance/task/settings.h"

/* The working directory must be that of the configuration file. confirm_code may be NULL. Exits
 * with 0, 1 (refused) or 70 (failed). With `json`, the report is one JSON object. */
_Noreturn void recover_main(const struct settings *settings, const char *confirm_code, bool json);

#endif
