/* SPDX-License-Identifier: Apache-2.0 */
/* What happens often, counted: equal uses of a key, or equal refusals, are one row that says how
 * many. A worker hands its rows to the keeper, as does the keeper its own refusals. One thread. */
#ifndef RINGKEEP_HSM_SIM_AUDIT_USES_H
#define RINGKEEP_HSM_SIM_AUDIT_USES_H

#include "hsm-sim/audit/record.h"

struct audit_use {
    uint16_t command;
    uint8_t role, first; /* first: nobody has seen this client use this key */
    uint32_t result, times;
    uint64_t mechanism, operation; /* operation: of the first of them */
    uint8_t address[16], client[32], keyring[ID_SIZE], object[ID_SIZE];
};
#define AUDIT_USE 112u /* as bytes */
/* With rows that a worker tells: it goes on counting; among them are keys made or changed, whose
 * answers wait. */
enum audit_report { AUDIT_REPORT_HOLDS = 1, AUDIT_REPORT_EVENTS = 2 };

/* Places that remember which client has used which key. A later one may take the place of an
 * earlier one, whose next use is told once more: rather twice than not at all. */
#define AUDIT_FIRSTS 16384u
uint64_t audit_first_sum(const struct audit_use *use); /* never 0 */

struct audit_uses {
    unsigned count, latest;
    struct audit_use row[LIMIT_AUDIT_BATCH];
    uint64_t sum[LIMIT_AUDIT_BATCH]; /* of what makes two of them equal */
};
/* ERR_FULL: it is a new one and there is no room. Once half of it is used, refusals no longer say
 * which object and mechanism: so nobody fills it with what he makes up. */
enum err audit_uses_add(struct audit_uses *u, const struct audit_use *use) MUST_USE;
void audit_use_encode(const struct audit_use *use, uint8_t out[AUDIT_USE]);
void audit_use_decode(const uint8_t in[AUDIT_USE], struct audit_use *out);
/* As a record. False: the verb or result is none. */
bool audit_use_record(const struct audit_use *use, uint64_t now_s, struct audit_record *out);

#endif
