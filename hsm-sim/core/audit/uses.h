/* SPDX-License-Identifier: Apache-2.0 */
/* Aggregates frequent events: identical key uses or identical refusals become one row with a count.
 * Workers send their rows to the key manager, which also counts its own refusals this way. One
 * thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_AUDIT_USES_H
#define RINGKEEP_HSM_SIM_CORE_AUDIT_USES_H

#include "hsm-sim/core/audit/record.h"

/* KNOWN: no first use. UNNAMED: possible first uses that exceed what a worker reports singly. */
enum audit_first { AUDIT_USE_KNOWN, AUDIT_USE_FIRST, AUDIT_USE_UNNAMED };
struct audit_use {
    uint16_t command;
    uint8_t role, first; /* first: enum audit_first */
    bool session;        /* it concerns session keys, which share records */
    uint32_t result, times;
    uint64_t mechanism, operation; /* operation: id of the first use in this row */
    uint8_t address[16], client[32], keyring[ID_SIZE], object[ID_SIZE];
};
#define AUDIT_USE 112u /* encoded size */
/* Flags of a worker's report. HOLDS: the worker is still counting uses. EVENTS: the rows include
 * key creations or changes whose replies are waiting. SIGNING: each row is a struct
 * audit_signing_row, and the reply waits for the disk. */
enum audit_report { AUDIT_REPORT_HOLDS = 1, AUDIT_REPORT_EVENTS = 2, AUDIT_REPORT_SIGNING = 4 };
struct audit_signing_row {
    uint8_t use[AUDIT_USE];
    struct audit_signing signing;
};
struct audit_signings {
    unsigned count;
    struct audit_signing_row row[LIMIT_AUDIT_BATCH];
};

struct audit_uses {
    unsigned count, latest;
    struct audit_use row[LIMIT_AUDIT_BATCH];
    uint64_t sum[LIMIT_AUDIT_BATCH]; /* hash of the fields that identify a row */
};
/* ERR_FULL: the use needs a new row and none is free. Once refusals fill half the table, they omit
 * the object and mechanism, so that a client cannot fill it with invented values. */
enum err audit_uses_add(struct audit_uses *u, const struct audit_use *use) MUST_USE;
void audit_use_encode(const struct audit_use *use, uint8_t out[AUDIT_USE]);
void audit_use_decode(const uint8_t in[AUDIT_USE], struct audit_use *out);
/* Converts a row to a record. False: its operation or result is invalid. */
bool audit_use_record(const struct audit_use *use, uint64_t now_s, struct audit_record *out);

#endif
