/* SPDX-License-Identifier: Apache-2.0 */
/* The file `faults` of a member under `make chaos`, little-endian as the machine is:
 * written by nemesis.py, mapped by the test's daemon. All zero: nothing goes wrong. */
#ifndef RINGKEEP_TESTS_CHAOS_DAEMON_FAULTS_H
#define RINGKEEP_TESTS_CHAOS_DAEMON_FAULTS_H

#include <stdint.h>

struct daemon_faults {
    int64_t wall_jump_s;   /* added to the wall clock, to no other */
    uint32_t disk_slow_ms; /* before each write or sync of log and store */
    uint32_t disk_errno;   /* with which each fails; 0: none does */
};

#endif
