/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemon and ringkeep-snmp agree on. */
#ifndef RINGKEEP_APPLIANCE_MONITORING_AGENT_H
#define RINGKEEP_APPLIANCE_MONITORING_AGENT_H

/* The User-Agent of ringkeep-snmp unless an SNMP manager has read a value since its last scrape.
 * Such a scrape does not count as monitoring. */
#define MONITORING_IDLE_AGENT "ringkeep-snmp (idle)"

#endif
