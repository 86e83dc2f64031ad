/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to appliance/monitoring/. */
#ifndef RINGKEEP_APPLIANCE_MONITORING_INTERNAL_H
#define RINGKEEP_APPLIANCE_MONITORING_INTERNAL_H

#include <pthread.h>

#include "appliance/state/counts.h"
#include "appliance/monitoring/monitoring.h"
#include "keyring/store/store.h"

/* Clients whose certificates expire soon. At most this many are listed by name. */
#define MONITORING_ENDING 32u
struct monitoring_ending {
    uint64_t count;
    struct {
        char name[LIMIT_NAME + 1];
        double left_s;
    } row[MONITORING_ENDING];
};
/* An incremental scan of client certificates, LIMIT_EXPIRING_ROWS at a time. */
struct monitoring_walk {
    uint8_t from[STORE_KEY_MAX];
    size_t from_size;
    struct monitoring_ending now, last; /* results of the current and the previous scan */
    bool complete;                      /* a scan has finished, so `last` is valid */
};
/* The result of the last complete scan, or else the partial result. */
const struct monitoring_ending *monitoring_ending(const struct monitoring_walk *k);

struct monitoring {
    struct appliance *a;
    uv_timer_t timer;
    struct monitoring_reported next; /* being filled by the loop thread */
    pthread_mutex_t lock;            /* protects only the copying of `reported` */
    struct monitoring_reported reported;
    struct monitoring_walk walk; /* owned by the scraping thread */
};

/* Collects the metrics that come from the store, files and this process. */
void monitoring_collect(struct monitoring *w, struct monitoring_seen *out);

/* -- Prometheus text format -- */
/* Appends one sample line. `labels` has no braces, and may be empty. */
enum err monitoring_sample(struct buf *out,
                           const char *name,
                           const char *labels,
                           double value) MUST_USE;
/* Escapes a label value for the Prometheus text format. */
#define MONITORING_LABEL 512u
void monitoring_label(const char *text, char out[MONITORING_LABEL]);
/* Appends all samples of a metric with labels. These functions are defined in series.c. */
typedef enum err monitoring_series(const struct monitoring *w,
                                   const struct monitoring_snapshot *f,
                                   const char *name,
                                   struct buf *out);
#define VALUE(name, type, object, source, help)
#define SERIES(name, type, labels, writer, help) monitoring_series monitoring_series_##writer;
#define ALERT(name, severity, metric, test, bound, seconds, text)
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef SERIES
#undef ALERT

#endif
