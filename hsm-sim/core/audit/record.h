/* SPDX-License-Identifier: Apache-2.0 */
/* Defines the audit record for one event or for several identical uses, and which fields are
 * recorded for each core operation (proto/table/audit.def). Pure. */
#ifndef RINGKEEP_HSM_SIM_CORE_AUDIT_RECORD_H
#define RINGKEEP_HSM_SIM_CORE_AUDIT_RECORD_H

#include "proto/audit/audit.h"
#include "proto/audit/signature.h"
#include "proto/audit/statement.h"
#include "proto/core.h"

enum audit_when {
    AUDIT_WHEN_ALWAYS,
    AUDIT_WHEN_SUCCEEDED,
    AUDIT_WHEN_REFUSED,
    AUDIT_WHEN_WITH_OBJECT
};
/* An ACT row of audit.def. */
struct audit_act {
    enum audit_when when;
    unsigned class;
    bool role_in_number;
    uint8_t owner, client, object, note; /* section indexes, or CORE_SECTIONS if absent */
    const char *text;
};
const struct audit_act *audit_act_of(unsigned command); /* NULL: UNAUDITED or unknown */

/* How much of a nearly full log a record may use. */
enum audit_priority {
    AUDIT_ORDINARY, /* none of the reserve, unless its class says otherwise */
    AUDIT_ATTEMPT,  /* logins and refused commands: most of the reserve */
    AUDIT_RECOVERY  /* records that free the log, and admitted commands: all of it */
};

/* An event of a key whose signatures are recorded. All fields are bytes, so the struct is also its
 * wire format. */
enum signing_event {
    SIGNING_MADE,
    SIGNING_STARTED,
    SIGNING_INHERITED,
    SIGNING_STOPPED,
    SIGNING_EXPORTED,
    SIGNING_EVENTS
};
struct audit_signing {
    uint8_t event, digest_size;
    uint8_t public_key[AUDIT_HASH], digest[AUDIT_SIGNATURE_DIGEST], prefix[AUDIT_SIGNATURE_PREFIX];
};

/* Fields that are zero are omitted. */
struct audit_record {
    unsigned class;
    const char *what;
    enum audit_priority priority;
    bool readable; /* never encrypted, because a verifier needs it */
    enum err result;
    unsigned role;
    uint32_t times; /* number of occurrences, if several are combined */
    uint64_t time_s, operation, mechanism;
    uint8_t address[16], account[LIMIT_ACCOUNT], client[32], keyring[ID_SIZE], object[ID_SIZE];
    const struct audit_signing *signing; /* borrowed; if set, it determines the class */
    const struct statement *statement;   /* borrowed and cleaned; such a record has no note */
    const char *client_name;             /* with a statement, and likewise */
    size_t note_size;
    uint8_t note[LIMIT_AUDIT_TEXT]; /* free text from a user */
};
/* Sets the result. If the operation's row covers only success, a refusal gets the class and the
 * text of an unaudited operation. */
void audit_record_result(struct audit_record *r, unsigned command, enum err result);
/* Formats the record as a line without a newline. Returns the size. */
size_t audit_record_line(const struct audit_record *r, uint64_t number, char out[LIMIT_AUDIT_LINE]);
/* Extracts the 16-byte object id from a section that holds an id or a blob. */
void audit_object_of(struct bytes section, uint8_t out[ID_SIZE]);

#endif
