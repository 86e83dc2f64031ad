/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeepd --config FILE --recover [WORD]: a cluster whose majority is lost for good goes on
 * from this member, which does not run (docs/operations/disaster-recovery.md).
 * Without the word nothing is changed: it says what may be lost and which word goes on. */
#ifndef RINGKEEP_APPLIANCE_RECOVER_H
#define RINGKEEP_APPLIANCE_RECOVER_H

#include "appliance/task/settings.h"

/* The working directory is the file's folder. word may be NULL. Ends the process: 0, 1
 * refused, 70 failed. */
_Noreturn void recover_main(const struct settings *settings, const char *word);

#endif
