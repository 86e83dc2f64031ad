/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether rsyslog forwards a member's audit files: reads its configuration and its
 * statistics, and tries the log server. For the checklist and `setup`. Linux only; any thread. */
#ifndef RINGKEEP_HOST_RSYSLOG_RSYSLOG_H
#define RINGKEEP_HOST_RSYSLOG_RSYSLOG_H

#include <limits.h>
#include <sys/types.h>

#include "base/bytes.h"
#include "base/limits.h"

#define RSYSLOG_SYSTEM_CAS "/etc/ssl/certs/ca-certificates.crt"
/* The file that `setup` writes in rsyslog.d. It has the second name if it must follow a file of the
 * site that loads imfile. */
#define RSYSLOG_OWN_FILE "ringkeep-audit.conf"
#define RSYSLOG_LAST_FILE "zzz-" RSYSLOG_OWN_FILE
/* Where Ubuntu's AppArmor profile of rsyslog takes more rules, and the file that `setup` adds. */
#define RSYSLOG_APPARMOR "/etc/apparmor.d/rsyslog.d"
#define RSYSLOG_APPARMOR_RULES RSYSLOG_APPARMOR "/ringkeep-audit"
/* The names that deploy/package/rsyslog/audit.conf gives to the queue of unsent records, and to the
 * action that writes its statistics. */
#define RSYSLOG_QUEUE "ringkeep-audit queue"
#define RSYSLOG_STATISTICS "ringkeep-statistics"
#define RSYSLOG_STATISTICS_S 5u /* between two of them */
#define RSYSLOG_SILENT_S 20u    /* without any, rsyslog counts as stopped */
#define RSYSLOG_PROBE_MS 2500u

/* -- the configuration: config.c -- */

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
/* Each is a name or a number, or "" if rsyslog keeps root's. */
struct rsyslog_account {
    char user[LIMIT_NAME + 1], group[LIMIT_NAME + 1];
};
/* rsyslog allows a module to be loaded once, and only before its first use. */
enum rsyslog_load {
    RSYSLOG_NOT_LOADED,
    RSYSLOG_LOADED_EARLY, /* before RSYSLOG_OWN_FILE */
    RSYSLOG_LOADED_LATE,  /* between that and RSYSLOG_LAST_FILE */
    RSYSLOG_LOADED_LAST
};
struct rsyslog_config {
    bool enabled;  /* systemd starts rsyslog at boot */
    bool forwards; /* a file reads the audit directory and names a server; see below for that one */
    bool has_imfile;                /* any file loads that module */
    enum rsyslog_load other_imfile; /* in a file of the site */
    bool other_statistics;          /* a file of the site loads impstats */
    char other_copy[PATH_MAX];      /* a file of the site with the example's names, or "" */
    struct rsyslog_account account;
    struct rsyslog_server server;
    char statistics[PATH_MAX]; /* their file, or "" */
};
void rsyslog_read_config(const char *etc, const char *audit_directory, struct rsyslog_config *out);

/* -- rsyslog's permissions: access.c -- */

struct rsyslog_ids {
    uid_t user;
    gid_t group;
    char name[LIMIT_NAME + 1]; /* the user's */
};
/* Returns false if the machine lacks the user or the group. */
bool rsyslog_find_ids(const struct rsyslog_account *account, struct rsyslog_ids *out);
/* Whether the modes of the path or of a directory above it deny `wanted`, a sum of R_OK, W_OK and
 * X_OK. A missing file denies nothing, and neither does one with an access control list. */
bool rsyslog_is_denied(const struct rsyslog_ids *ids, const char *path, int wanted);
/* For root: gives the audit directory and its logs to the group for reading, and sets the
 * directory's set-group-ID bit, with which the daemon makes new logs the same way. */
enum err rsyslog_grant(const struct rsyslog_ids *ids, const char *directory) MUST_USE;

/* -- the statistics and the receipt: reports.c -- */

struct rsyslog_queue {
    unsigned samples; /* in the end of the file; the other fields describe the last one */
    uint64_t at_s;    /* Unix time */
    uint64_t taken;   /* records that rsyslog has read since it started */
    bool stuck;       /* a record that is still unsent may be older than the sample before */
};
void rsyslog_read_queue(const char *path, struct rsyslog_queue *out);
bool rsyslog_queue_is_current(const struct rsyslog_queue *q, uint64_t now_s);
/* Whether rsyslog has sent to this server a record that it read at or after that Unix time. It
 * writes a receipt only for the first record that it reads after a start. */
bool rsyslog_has_receipt(const char *path, const struct rsyslog_server *server, uint64_t since_s);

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
