/* SPDX-License-Identifier: Apache-2.0 */
/* The schedules that a cluster knows are pairs of a key record's handle and its due time. */
#ifndef RINGKEEP_PROTO_STORED_SCHEDULE_H
#define RINGKEEP_PROTO_STORED_SCHEDULE_H

#include <stdint.h>

/* No record has this handle. In place of a time, its pair has the handle up to which the schedules
 * are complete. Every write or return of a record gives it a higher handle. */
#define SCHEDULES_COMPLETE UINT64_MAX

#endif
