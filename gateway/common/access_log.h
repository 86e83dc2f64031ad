/* SPDX-License-Identifier: Apache-2.0 */
/* The access log attributes each request to its caller, since the cores' audit logs name only the
 * gateway. It has one JSON object per line, and also keeps the request counters. */
#ifndef RINGKEEP_GATEWAY_COMMON_ACCESS_LOG_H
#define RINGKEEP_GATEWAY_COMMON_ACCESS_LOG_H

#include "base/bytes.h"

struct access_measures {
    uint64_t begun_ns;                        /* when the request was complete */
    uint32_t lowest_version, highest_version; /* of its key; 0 if there is none */
};
struct access_measures access_begin(void);
void access_note_version(struct access_measures *m, uint32_t version); /* ignores 0 */

/* Strings may be NULL or untrusted. `protocol` and `operation` must be static: they label metrics.
 */
struct access_entry {
    const char *protocol, *operation;
    const char *request_id, *peer;
    const char *accessor, *name; /* the caller's credential, and its display name */
    const char *mount, *key;
    const char *subject; /* the accessor of a credential that was issued or revoked */
    unsigned status;     /* in the protocol's own numbering */
    bool failed;
    size_t items;
    struct access_measures measures;
};

struct access_log;
/* Opens the log, or standard output if the path is empty. Logs the cause of a failure. */
enum err access_log_open(const char *path, struct access_log **out) MUST_USE;
void access_log_reopen(struct access_log *l);
void access_log_add(struct access_log *l, const struct access_entry *entry);
void access_log_flush(struct access_log *l);
/* False while the log cannot be written. Protocols must then refuse requests. */
bool access_log_works(const struct access_log *l);
/* Appends the counts of requests, or of their items, in Prometheus's text format. */
struct writer;
void access_log_metrics(const struct access_log *l,
                        const char *name,
                        bool items,
                        struct writer *out);
/* The same for the histograms of their durations. */
void access_log_durations(const struct access_log *l, const char *name, struct writer *out);

#endif
