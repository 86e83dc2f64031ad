/* SPDX-License-Identifier: Apache-2.0 */
/* Serves RINGKEEP-MIB as an AgentX subagent of snmpd, using net-snmp's agent library.
 *
 *   ROOT.0.1, .2        traps: alert raised, alert cleared
 *   ROOT.1.1.N.0        each VALUE of metric.def by its number
 *   ROOT.1.2            members by name, with columns 2 alive, 3 applied index
 *   ROOT.1.3            alerts by name, with columns 2 severity, 3 text, 4 raised */
#include <net-snmp/net-snmp-config.h>

#include <net-snmp/net-snmp-includes.h>

#include <net-snmp/agent/net-snmp-agent-includes.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/snmp/snmp.h"

/* Uses net-snmp's experimental subtree, because Ringkeep has no IANA enterprise number. */
#define ROOT 1, 3, 6, 1, 4, 1, 8072, 9999, 9999, 1792
#define ROOT_SIZE 10u
#define POLL_S 1u

static netsnmp_table_data_set *members, *alerts;
static netsnmp_table_row **alert_rows; /* in the order of snmp_alerts */

/* -- values ------------------------------------------------------------------------------- */

/* Serves one value. An unknown value is reported as noSuchInstance, which a walk skips. */
static int on_value(netsnmp_mib_handler *handler,
                    netsnmp_handler_registration *registration,
                    netsnmp_agent_request_info *info,
                    netsnmp_request_info *request)
{
    const struct snmp_value *v = handler->myvoid;
    (void)registration, (void)info;
    snmp_numbers()->read = true;
    if (!v->known) {
        return snmp_set_var_typed_value(request->requestvb, SNMP_NOSUCHINSTANCE, NULL, 0);
    }
    if (v->kind == SNMP_BALANCE) {
        const long value = (long)v->value;
        return snmp_set_var_typed_value(request->requestvb, ASN_INTEGER, &value, sizeof value);
    }
    const double max = 18446744073709549568.0; /* the largest double below 2^64 */
    uint64_t clamped = UINT64_MAX;
    if (!(v->value >= max)) {
        if (v->value <= 0) {
            clamped = 0;
        } else {
            clamped = (uint64_t)v->value;
        }
    }
    const struct counter64 value = { clamped >> 32, clamped & UINT32_MAX };
    return snmp_set_var_typed_value(request->requestvb, ASN_COUNTER64, &value, sizeof value);
}

static bool register_value(struct snmp_value *v)
{
    const oid name[] = { ROOT, 1, 1, v->object };
    netsnmp_mib_handler *handler = netsnmp_create_handler(v->name, on_value);
    if (handler == NULL) {
        return false;
    }
    handler->myvoid = v;
    netsnmp_handler_registration *r = netsnmp_handler_registration_create(
        v->name, handler, name, OID_LENGTH(name), HANDLER_CAN_RONLY);
    return r != NULL && netsnmp_register_scalar(r) == MIB_REGISTERED_OK;
}

/* -- tables ---------------------------------------------------------------------------------- */

static int on_table(netsnmp_mib_handler *handler,
                    netsnmp_handler_registration *registration,
                    netsnmp_agent_request_info *info,
                    netsnmp_request_info *request)
{
    snmp_numbers()->read = true;
    return netsnmp_call_next_handler(handler, registration, info, request);
}

static netsnmp_table_data_set *register_table(const char *table_name, oid number, unsigned columns)
{
    const oid name[] = { ROOT, 1, number };
    netsnmp_table_data_set *t = netsnmp_create_table_data_set(table_name);
    netsnmp_table_dataset_add_index(t, ASN_OCTET_STR);
    for (unsigned i = 2; i <= columns; i++) {
        (void)netsnmp_table_set_add_default_row(t, i, ASN_NULL, 0, NULL, 0);
    }
    netsnmp_handler_registration *r = netsnmp_create_handler_registration(
        table_name, NULL, name, OID_LENGTH(name), HANDLER_CAN_RONLY);
    if (r != NULL && netsnmp_register_table_data_set(r, t, NULL) == SNMPERR_SUCCESS &&
        netsnmp_inject_handler(r, netsnmp_create_handler("read", on_table)) == SNMPERR_SUCCESS) {
        return t;
    }
    return NULL;
}

static netsnmp_table_row *add_row(netsnmp_table_data_set *t, const char *name)
{
    netsnmp_table_row *row = netsnmp_create_table_data_row();
    netsnmp_table_row_add_index(row, ASN_OCTET_STR, name, strlen(name));
    netsnmp_table_dataset_add_row(t, row);
    return row;
}

/* Sets a column to an SNMPv2-TC TruthValue: 1 for true, 2 for false. */
static void put_truth(netsnmp_table_row *row, unsigned column, bool truth)
{
    const long value = truth ? 1 : 2;
    (void)netsnmp_set_row_column(row, column, ASN_INTEGER, &value, sizeof value);
}

static void put_text(netsnmp_table_row *row, unsigned column, const char *text)
{
    (void)netsnmp_set_row_column(row, column, ASN_OCTET_STR, text, strlen(text));
}

static void put_members(const struct snmp_numbers *n)
{
    for (netsnmp_table_row *row = netsnmp_table_data_set_get_first_row(members); row != NULL;
         row = netsnmp_table_data_set_get_first_row(members)) {
        netsnmp_table_dataset_remove_and_delete_row(members, row);
    }
    for (unsigned i = 0; i < n->members; i++) {
        netsnmp_table_row *row = add_row(members, n->member[i].name);
        const uint64_t applied = (uint64_t)n->member[i].applied;
        const struct counter64 value = { applied >> 32, applied & UINT32_MAX };
        put_truth(row, 2, n->member[i].alive > 0);
        (void)netsnmp_set_row_column(row, 3, ASN_COUNTER64, &value, sizeof value);
    }
}

static enum err put_alerts(void)
{
    unsigned count = 0;
    const struct snmp_alert *a = snmp_alerts(&count);
    alert_rows = calloc(count, sizeof *alert_rows);
    if (alert_rows == NULL) {
        return ERR_NOMEM;
    }
    for (unsigned i = 0; i < count; i++) {
        alert_rows[i] = add_row(alerts, a[i].name);
        put_text(alert_rows[i], 2, a[i].severity);
        put_text(alert_rows[i], 3, a[i].text);
        put_truth(alert_rows[i], 4, a[i].raised);
    }
    return ERR_OK;
}

void snmp_agent_renew(void)
{
    put_members(snmp_numbers());
}

/* -- traps ------------------------------------------------------------------------------------- */

static void add_text(netsnmp_variable_list **list,
                     oid column,
                     const struct snmp_alert *a,
                     const char *text)
{
    oid name[MAX_OID_LEN] = { ROOT, 1, 3, 1, column, strlen(a->name) };
    size_t size = ROOT_SIZE + 5;
    for (const char *c = a->name; *c != '\0' && size < MAX_OID_LEN; c++) {
        name[size++] = (oid)(unsigned char)*c;
    }
    (void)snmp_varlist_add_variable(list, name, size, ASN_OCTET_STR, text, strlen(text));
}

void snmp_agent_report(const struct snmp_alert *a)
{
    const oid what[] = { ROOT, 0, a->raised ? 1 : 2 };
    const oid trap[] = { 1, 3, 6, 1, 6, 3, 1, 1, 4, 1, 0 };
    netsnmp_variable_list *list = NULL;
    put_truth(alert_rows[a - snmp_alerts(NULL)], 4, a->raised);
    (void)snmp_varlist_add_variable(&list, trap, OID_LENGTH(trap), ASN_OBJECT_ID, what,
                                    sizeof what);
    add_text(&list, 2, a, a->severity);
    add_text(&list, 3, a, a->text);
    send_v2trap(list);
    snmp_free_varbind(list);
}

/* -- the agent ---------------------------------------------------------------------------- */

static void on_alarm(unsigned number, void *arg)
{
    (void)number, (void)arg; /* the alarm only makes agent_check_and_process return */
}

enum err snmp_agent_open(const char *socket)
{
    struct snmp_numbers *n = snmp_numbers();
    (void)setenv("MIBS", "", 1); /* load no MIB files, since all OIDs here are numeric */
    snmp_enable_stderrlog();
    (void)netsnmp_ds_set_boolean(NETSNMP_DS_APPLICATION_ID, NETSNMP_DS_AGENT_ROLE, 1);
    (void)netsnmp_ds_set_boolean(NETSNMP_DS_LIBRARY_ID, NETSNMP_DS_LIB_DONT_READ_CONFIGS, 1);
    (void)netsnmp_ds_set_boolean(NETSNMP_DS_LIBRARY_ID, NETSNMP_DS_LIB_DONT_PERSIST_STATE, 1);
    if (socket != NULL) {
        (void)netsnmp_ds_set_string(NETSNMP_DS_APPLICATION_ID, NETSNMP_DS_AGENT_X_SOCKET, socket);
    }
    if (init_agent("ringkeep-snmp") != 0) {
        return ERR_IO;
    }
    for (unsigned i = 0; i < n->count; i++) {
        if (!register_value(&n->values[i])) {
            return ERR_IO;
        }
    }
    members = register_table("ringkeepMemberTable", 2, 3);
    alerts = register_table("ringkeepAlertTable", 3, 4);
    if (members == NULL || alerts == NULL) {
        return ERR_IO;
    }
    TRY(put_alerts());
    init_snmp("ringkeep-snmp");
    (void)snmp_alarm_register(POLL_S, SA_REPEAT, on_alarm, NULL);
    return ERR_OK;
}

void snmp_agent_poll(void)
{
    (void)agent_check_and_process(1);
}

void snmp_agent_close(void)
{
    snmp_shutdown("ringkeep-snmp");
    free(alert_rows);
}
