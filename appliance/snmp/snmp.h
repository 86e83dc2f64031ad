/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-snmp runs next to a member, scrapes its /metrics and passes the values to net-snmp's
 * snmpd over AgentX. Only snmpd speaks SNMP, and the daemon links no SNMP code. The values and
 * RINGKEEP-MIB both come from appliance/monitoring/metric.def. Single-threaded. */
#ifndef RINGKEEP_APPLIANCE_SNMP_SNMP_H
#define RINGKEEP_APPLIANCE_SNMP_SNMP_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/limits.h"

/* -- scraped values: numbers.c -- */

enum snmp_kind { SNMP_GAUGE, SNMP_COUNTER, SNMP_BALANCE };
struct snmp_value {
    const char *name;
    enum snmp_kind kind;
    unsigned object;
    bool known;
    double value;
};
struct snmp_member {
    char name[LIMIT_NAME + 1];
    double alive, applied;
};
struct snmp_numbers {
    double blocked, duplicates; /* sums over the members, for the alerts */
    bool read;                  /* an SNMP manager has asked for a value since the last scrape */
    bool up;                    /* the last scrape succeeded */
    struct snmp_value *values;
    unsigned count;
    struct snmp_member member[LIMIT_MEMBERS];
    unsigned members;
};
/* Returns the process's single table of values. */
struct snmp_numbers *snmp_numbers(void);
/* Parses the text of /metrics. Values that it lacks become unknown. */
void snmp_numbers_read(struct snmp_numbers *n, const char *text);
/* Marks the member as down and all values as unknown. */
void snmp_numbers_forget(struct snmp_numbers *n);
/* Gets a metric by name, or returns false if its value is unknown. "up" is always known. */
bool snmp_numbers_find(const struct snmp_numbers *n, const char *name, double *out);

/* -- alerts: alerts.c ------------------------------------------------------------------------ */

struct snmp_alert {
    const char *name, *severity, *text;
    bool raised;
};
const struct snmp_alert *snmp_alerts(unsigned *count); /* count may be NULL */
/* Evaluates all alerts, and calls on_change for each one that was raised or cleared. */
void snmp_alerts_check(const struct snmp_numbers *n,
                       uint64_t now_ms,
                       void (*on_change)(const struct snmp_alert *a));

/* -- input and output: fetch.c, agent.c --------------------------------------------------- */

struct snmp_source {
    const char *url, *ca, *certificate, *key, *token; /* all but url are optional file paths */
};
/* Fetches /metrics as a NUL-terminated string. On failure, `text` describes the cause. */
enum err snmp_fetch(const struct snmp_source *s,
                    struct buf *out,
                    char *text,
                    size_t text_size) MUST_USE;

/* socket is snmpd's AgentX socket; NULL selects Debian's default. */
enum err snmp_agent_open(const char *socket) MUST_USE;
/* Rebuilds the member table. Call after each scrape. */
void snmp_agent_renew(void);
void snmp_agent_report(const struct snmp_alert *a);
/* Serves snmpd for at most a second, reconnecting if needed. */
void snmp_agent_poll(void);
void snmp_agent_close(void);

#endif
