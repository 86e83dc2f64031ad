/* SPDX-License-Identifier: Apache-2.0 */
/* Layout of a member's `faults` file under `make chaos`, in native byte order. nemesis.py writes it
 * and the test daemon maps it. All zeros means no faults. */
#ifndef RINGKEEP_TESTS_CHAOS_DAEMON_FAULTS_H
#define RINGKEEP_TESTS_CHAOS_DAEMON_FAULTS_H

#include <stdint.h>

struct daemon_faults {
    int64_t wall_jump_s;   /* added to the wall clock only */
    uint32_t disk_slow_ms; /* delay before each write or sync of the log or store */
    uint32_t disk_errno;   /* error that each write or sync fails with; 0 for none */
};

#endif
