/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether rsyslog forwards a member's audit files: reads its configuration and its
 * statistics, and tries the log server. For the checklist and `setup`. Linux only; any thread. */
#ifndef RINGKEEP_BASE_RSYSLOG_RSYSLOG_H
#define RINGKEEP_BASE_RSYSLOG_RSYSLOG_H

#include <limits.h>

#include "base/bytes.h"
#include "base/limits.h"

#define RSYSLOG_SYSTEM_CAS "/etc/ssl/certs/ca-certificates.crt"
/* The names that deploy/package/rsyslog/audit.conf gives to the forwarding action, and to the
 * action that writes the statistics of its queue. */
#define RSYSLOG_ACTION "ringkeep-audit"
#define RSYSLOG_STATISTICS "ringkeep-statistics"
#define RSYSLOG_STATISTICS_S 5u /* between two of them */
#define RSYSLOG_SILENT_S 20u    /* without any, rsyslog counts as stopped */
#define RSYSLOG_PROBE_MS 2500u

/* -- the configuration: files.c -- */

enum rsyslog_trial {
    RSYSLOG_TRY_NOTHING, /* UDP, or a file with several servers */
    RSYSLOG_TRY_TCP,     /* TLS, if any, has settings that only rsyslog can apply */
    RSYSLOG_TRY_TLS
};
struct rsyslog_server {
    enum rsyslog_trial trial;
    char host[LIMIT_ADDRESS], port[8];
    char name[LIMIT_ADDRESS], ca[PATH_MAX]; /* what its certificate must have, and chain to */
};
struct rsyslog_config {
    bool enabled;  /* systemd starts rsyslog at boot */
    bool forwards; /* a file reads the audit directory and names a server; see below for that one */
    bool other_statistics; /* the site loads impstats itself, which rsyslog allows only once */
    struct rsyslog_server server;
    char statistics[PATH_MAX]; /* their file, or "" */
};
void rsyslog_read_config(const char *etc, const char *audit_directory, struct rsyslog_config *out);

/* -- the statistics: files.c -- */

struct rsyslog_queue {
    unsigned samples; /* in the end of the file; the other fields describe the last one */
    uint64_t at_s;    /* Unix time */
    uint64_t taken;   /* records that rsyslog has read since it started */
    bool stuck;       /* a record that is still unsent may be older than the sample before */
};
void rsyslog_read_queue(const char *path, struct rsyslog_queue *out);
bool rsyslog_queue_is_current(const struct rsyslog_queue *q, uint64_t now_s);

/* -- the log server: probe.c -- */

enum rsyslog_fault {
    RSYSLOG_REACHED,
    RSYSLOG_UNKNOWN_NAME,
    RSYSLOG_UNREACHABLE,
    RSYSLOG_UNTRUSTED
};
#define RSYSLOG_WHY 200u
/* Connects as rsyslog would, and sends no message. It blocks for the name's lookup and then at
 * most RSYSLOG_PROBE_MS each to connect and for TLS. After a fault, `why` is a clause that names
 * the server and the cause. */
enum rsyslog_fault rsyslog_probe(const struct rsyslog_server *server, char why[RSYSLOG_WHY]);

#endif
