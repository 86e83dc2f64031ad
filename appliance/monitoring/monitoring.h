/* SPDX-License-Identifier: Apache-2.0 */
/* This member's metrics in the Prometheus text format (0.0.4), generated from the rows of
 * metric.def. */
#ifndef RINGKEEP_APPLIANCE_MONITORING_MONITORING_H
#define RINGKEEP_APPLIANCE_MONITORING_MONITORING_H

#include "appliance/monitoring/snapshot.h"

struct monitoring;

/* Starts counting requests (a->counts) and publishing a snapshot every second. Loop thread. */
enum err monitoring_open(struct appliance *a, struct monitoring **out) MUST_USE;
/* Call on the loop thread after the last scrape. Frees w once the loop has run. Accepts NULL. */
void monitoring_close(struct monitoring *w);

/* Copies what the loop thread has last published. Never waits for the disk. Any thread. */
void monitoring_last_report(struct monitoring *w, struct monitoring_reported *out);
/* Takes a snapshot. Call from one thread at a time, not the loop thread. */
void monitoring_take_snapshot(struct monitoring *w, struct monitoring_snapshot *out);
/* Appends the snapshot as Prometheus text. Returns ERR_TOO_LARGE if it exceeds LIMIT_METRICS. */
enum err monitoring_text(struct monitoring *w,
                         const struct monitoring_snapshot *f,
                         struct buf *out) MUST_USE;

#endif
