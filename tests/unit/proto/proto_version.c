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

/* A release adds its rows here. None is ever changed, and the applier's are never removed. */
#define PIN(name, kind, number, release)                                                           \
    {                                                                                              \
#name, release, kind, number                                                               \
    }
static const struct row released[] = {
    PIN(EXPIRED_TOKENS_KEPT_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(ARCHIVE_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(ORDERED_TOMBSTONES_SINCE, CLUSTER, 5, "0.3.0"),
    PIN(ACCOUNT_OIDC_SINCE, CLUSTER, 6, "0.4.0"),
    PIN(COMMAND_WITH_ANNEX, CLUSTER, 6, "0.4.0"),
    PIN(COMMAND_WITH_LONG_ADDRESSES, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_MANY_KEYRINGS, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_REVOKED, CLUSTER, 7, "0.5.0"),
    PIN(COMMAND_WITH_ROTATION, CLUSTER, 8, "0.6.0"),
    PIN(COMMAND_WITH_LAST_USE, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_TRANSACTIONS, CLUSTER, 9, "0.7.0"),
    PIN(VERSION_HOLD_SINCE, CLUSTER, 9, "0.7.0"),
    PIN(COMMAND_WITH_FORMAT, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_REFUSED_USES, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_USE_GAPS, CLUSTER, 10, "1.0.0"),
    PIN(COMMAND_WITH_PROVED_KEY, CLUSTER, 10, "1.0.0"),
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
    unsigned newest[] = { [CLUSTER] = CLUSTER_VERSION_FLOOR, [PROTOCOL] = PROTOCOL_MINOR_FLOOR };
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
