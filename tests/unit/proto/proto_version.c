/* SPDX-License-Identifier: Apache-2.0 */
/* Pins the released rows of proto/table/version.def, on which members and clients of different
 * releases must agree. */
#include <criterion/criterion.h>
#include <string.h>
#include <sys/param.h>

#include "keyring/store/store.h"
#include "proto/frame.h"
#include "proto/version.h"

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))

enum kind { CLUSTER, PROTOCOL };

struct row {
    const char *name, *release;
    enum kind kind;
    unsigned number;
};

static const struct row table[] = {
#define SINCE(name, kind, number, release, reader, feature, below) { #name, release, kind, name },
#include "proto/table/version.def"
#undef SINCE
};

/* A release adds its rows here. None is ever changed. */
#define PIN(name, kind, number, release)                                                           \
    {                                                                                              \
#name, release, kind, number                                                               \
    }
static const struct row released[] = {
    PIN(RENEWS_FROM, CLUSTER, 2, "0.2.0"),
    PIN(CLUSTER_2, CLUSTER, 2, "0.2.0"),
    PIN(SINCE_VERSION, CLUSTER, 3, "0.2.0"),
    PIN(COMMAND_WITH_SOFT_DELETED, CLUSTER, 4, "0.2.0"),
    PIN(ACCOUNT_INSTANCE_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(EXPIRED_TOKENS_KEPT_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(ARCHIVE_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(AUDIT_SETTING_VERSION, CLUSTER, 5, "0.3.0"),
    PIN(BACKUP_MADE_VERSION, CLUSTER, 5, "0.3.0"),
    PIN(COMMAND_WITH_KEY_RESTORE, CLUSTER, 5, "0.3.0"),
    PIN(COMMAND_WITH_TAGS, CLUSTER, 5, "0.3.0"),
    PIN(DNS_NAMES_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(INVITE_POLICIES_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(ORDERED_TOMBSTONES_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(QUERY_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(ACCOUNT_OIDC_SINCE, CLUSTER, 6, "0.4.0"),
    PIN(COMMAND_WITH_ANNEX, CLUSTER, 6, "0.4.0"),
    PIN(COMMAND_WITH_CONDITIONS, CLUSTER, 6, "0.4.0"),
    PIN(COMMAND_WITH_ROLLOVER, CLUSTER, 6, "0.4.0"),
    PIN(COMMAND_WITH_TAMPER, CLUSTER, 6, "0.4.0"),
    PIN(PED_CLUSTER_VERSION, CLUSTER, 6, "0.4.0"),
    PIN(AUDIT_ENCRYPTION_VERSION, CLUSTER, 7, "0.5.0"),
    PIN(CLUSTER_MANY_FLOORS, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_HISTORY, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_KEY_GUARDS, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_LONG_ADDRESSES, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_MANY_KEYRINGS, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_REVOKED, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_BOUND_TRUST, CLUSTER, 8, "0.6.0"),
    PIN(COMMAND_WITH_CLAIMS, CLUSTER, 8, "0.6.0"),
    PIN(COMMAND_WITH_CREATORS, CLUSTER, 8, "0.6.0"),
    PIN(COMMAND_WITH_EXCHANGE, CLUSTER, 8, "0.6.0"),
    PIN(COMMAND_WITH_ROTATION, CLUSTER, 8, "0.6.0"),
    PIN(COMMAND_WITH_UNDELETE, CLUSTER, 8, "0.6.0"),
    PIN(GRACE_SINCE, CLUSTER, 8, "0.6.0"),
    PIN(MODULE_LARGE_STATE_SINCE, CLUSTER, 8, "0.6.0"),
    PIN(PINGS_SINCE, CLUSTER, 8, "0.6.0"),
    PIN(AUDIT_CLUSTER_AUDITOR_VERSION, CLUSTER, 9, "0.7.0"),
    PIN(BACKUP_WITH_POLICIES, CLUSTER, 9, "0.7.0"),
    PIN(CHECKLIST_VERSION, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_APP_ROLES, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_BACKUP_NOTES, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_LAST_USE, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_RESTRICTIONS, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_SESSION_COPIES, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_TRANSACTIONS, CLUSTER, 9, "0.7.0"),
    PIN(PO_RESET_VERSION, CLUSTER, 9, "0.7.0"),
    PIN(RELAY_SINCE, CLUSTER, 9, "0.7.0"),
    PIN(ROLES_SINCE, CLUSTER, 9, "0.7.0"),
    PIN(SETTINGS_SINCE, CLUSTER, 9, "0.7.0"),
    PIN(VERSION_HOLD_SINCE, CLUSTER, 9, "0.7.0"),
    PIN(MINOR_OF_CHANGES, PROTOCOL, 1, "0.2.0"),
    PIN(MINOR_OF_ALGORITHMS, PROTOCOL, 2, "0.2.0"),
    PIN(MINOR_OF_KEM, PROTOCOL, 2, "0.2.0"),
    PIN(MINOR_OF_FILTERS, PROTOCOL, 3, "0.3.0"),
    PIN(MINOR_OF_CA, PROTOCOL, 4, "0.4.0"),
    PIN(MINOR_OF_CONDITIONS, PROTOCOL, 4, "0.4.0"),
    PIN(MINOR_OF_STC, PROTOCOL, 4, "0.4.0"),
    PIN(MINOR_OF_TRANSFERS, PROTOCOL, 4, "0.4.0"),
    PIN(MINOR_WITH_APPROVALS, PROTOCOL, 4, "0.4.0"),
    PIN(CLIENT_MINOR_OF_SHORTCUTS, PROTOCOL, 5, "0.5.0"),
    PIN(CLIENT_MINOR_OF_TRUST, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_CHANGE_TIMES, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_CHOICES, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_FAILOVER, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_GUARDS, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_IDS, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_IMPORTS, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_TOMBSTONES, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_TRUST, PROTOCOL, 5, "0.5.0"),
    PIN(MINOR_OF_CLAIMS, PROTOCOL, 6, "0.6.0"),
    PIN(MINOR_OF_PIN_OLD, PROTOCOL, 6, "0.6.0"),
    PIN(MINOR_OF_RETURNED, PROTOCOL, 6, "0.6.0"),
    PIN(MINOR_OF_STUCK, PROTOCOL, 6, "0.6.0"),
    PIN(MINOR_OF_UNDELETE, PROTOCOL, 6, "0.6.0"),
    PIN(MINOR_OF_INPUTS, PROTOCOL, 7, "0.6.0"),
    PIN(MINOR_OF_LAST_USES, PROTOCOL, 8, "0.7.0"),
    PIN(MINOR_OF_RESTRICTIONS, PROTOCOL, 8, "0.7.0"),
    PIN(MINOR_OF_TRANSACTIONS, PROTOCOL, 8, "0.7.0"),
    PIN(PROTOCOL_MINOR_OF_FLAGS, PROTOCOL, 8, "0.7.0"),
    PIN(MINOR_OF_MIXED, PROTOCOL, 9, "0.7.0"),
    PIN(COMMAND_WITH_FORMAT, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_KEY_GRACE, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_VALUE_STATES, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_KEY_REFUSALS, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_REFUSED_USES, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_LASTING_INVITES, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_USE_GAPS, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_PROVED_KEY, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_RESTORE_REVIEW, CLUSTER, 10, "1.0.0"),
    PIN(MINOR_OF_MIN_STATES, PROTOCOL, 10, "1.0.0"),
    PIN(MINOR_OF_REFUSED_USES, PROTOCOL, 10, "1.0.0"),
};

static const struct row *find(const struct row *rows, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(rows[i].name, name) == 0) {
            return &rows[i];
        }
    }
    return NULL;
}

Test(proto_version, released_rows_are_unchanged)
{
    for (size_t i = 0; i < COUNT(released); i++) {
        const struct row *pin = &released[i], *row = find(table, COUNT(table), pin->name);
        cr_assert_not_null(row, "%s was removed", pin->name);
        cr_expect(row->kind == pin->kind && row->number == pin->number, "%s changed", pin->name);
        cr_expect_str_eq(row->release, pin->release, "%s changed its release", pin->name);
    }
}

/* A released member would claim to support such a feature. */
Test(proto_version, a_new_row_does_not_take_a_released_number)
{
    unsigned newest[] = { [CLUSTER] = 0, [PROTOCOL] = 0 };
    for (size_t i = 0; i < COUNT(released); i++) {
        newest[released[i].kind] = MAX(newest[released[i].kind], released[i].number);
    }
    for (size_t i = 0; i < COUNT(table); i++) {
        const bool pinned = find(released, COUNT(released), table[i].name) != NULL;
        cr_expect(pinned || table[i].number > newest[table[i].kind], "%s needs a number above %u",
                  table[i].name, newest[table[i].kind]);
    }
}

Test(proto_version, this_build_reaches_every_row)
{
    const unsigned reached[] = { [CLUSTER] = COMMAND_VERSION, [PROTOCOL] = PROTOCOL_MINOR };
    for (size_t i = 0; i < COUNT(table); i++) {
        cr_expect_leq(table[i].number, reached[table[i].kind],
                      "%s is never switched on: raise COMMAND_VERSION or PROTOCOL_MINOR",
                      table[i].name);
    }
}
