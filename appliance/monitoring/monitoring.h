/* SPDX-License-Identifier: Apache-2.0 */
/* What is known of this member, for those who watch it: metrics in the text form of Prometheus
 * (0.0.4), made from the rows of metric.def. */
#ifndef RINGKEEP_APPLIANCE_MONITORING_MONITORING_H
#define RINGKEEP_APPLIANCE_MONITORING_MONITORING_H

#include "appliance/monitoring/snapshot.h"

struct monitoring;

/* Loop thread. From now on requests are counted (a->counts), and the facts told each second. */
enum err monitoring_open(struct appliance *a, struct monitoring **out) MUST_USE;
/* Loop thread, once nobody asks any more. Frees itself when the loop has run. NULL is fine. */
void monitoring_close(struct monitoring *w);

/* By one other thread at a time. */
void monitoring_check(struct monitoring *w, struct monitoring_snapshot *out);
/* Appends the text. ERR_TOO_LARGE past LIMIT_METRICS. */
enum err monitoring_text(struct monitoring *w,
                         const struct monitoring_snapshot *f,
                         struct buf *out) MUST_USE;

#endif
