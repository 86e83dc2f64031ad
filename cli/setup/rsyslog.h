/* SPDX-License-Identifier: Apache-2.0 */
/* The files with which rsyslog forwards the audit log, for `setup --audit-to`. */
#ifndef RINGKEEP_CLI_SETUP_RSYSLOG_H
#define RINGKEEP_CLI_SETUP_RSYSLOG_H

#include "host/rsyslog/rsyslog.h"
#include "cli/setup/setup.h"

#define SETUP_CA_MAX (1u << 20)
#define SETUP_STATISTICS "/var/log/ringkeep-audit.stats"
#define SETUP_RECEIPT "/var/log/ringkeep-audit.sent"

struct setup_rsyslog {
    struct rsyslog_server server;
    struct rsyslog_ids ids;
    bool has_statistics;
    bool changed; /* a running rsyslog has other settings */
};

/* Writes rsyslog's configuration for x->receiver, and lets rsyslog read the audit files. */
enum err setup_rsyslog_install(struct setup *x, struct setup_rsyslog *out) MUST_USE;
/* Discards the statistics and receipts so far. Restart rsyslog afterward. */
enum err setup_rsyslog_clear_reports(const struct setup_rsyslog *r) MUST_USE;

#endif
