/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of KMIP Attribute structures, and the rules for each attribute. No I/O. */
#ifndef RINGKEEP_GATEWAY_KMIP_ATTRIBUTE_H
#define RINGKEEP_GATEWAY_KMIP_ATTRIBUTE_H

#include "gateway/kmip/call.h"
#include "proto/stored/kmip_state.h"

#define KMIP_AT_CREATION 1u /* a template may set it */
#define KMIP_CHANGEABLE 3u  /* a template or a later operation may set it */
#define KMIP_MULTIPLE 4u
#define KMIP_BY_NAME 8u   /* returned only if requested, because PyKMIP cannot parse it */
#define KMIP_RECENT 24u   /* the same, and listed only in KMIP 1.4 */
#define KMIP_INTERNAL 40u /* the same, and never listed */

#define KMIP_ATTRIBUTES(X)                                                                         \
    X(ID, "Unique Identifier", TEXT, 0)                                                            \
    X(NAME, "Name", STRUCTURE, KMIP_CHANGEABLE | KMIP_MULTIPLE)                                    \
    X(TYPE, "Object Type", ENUMERATION, 0)                                                         \
    X(ALGORITHM, "Cryptographic Algorithm", ENUMERATION, KMIP_AT_CREATION)                         \
    X(LENGTH, "Cryptographic Length", INTEGER, KMIP_AT_CREATION)                                   \
    X(PARAMETERS, "Cryptographic Parameters", STRUCTURE, KMIP_CHANGEABLE | KMIP_MULTIPLE)          \
    X(DOMAIN, "Cryptographic Domain Parameters", STRUCTURE, KMIP_AT_CREATION | KMIP_BY_NAME)       \
    X(USAGE, "Cryptographic Usage Mask", INTEGER, KMIP_AT_CREATION)                                \
    X(CERTIFICATE_TYPE, "Certificate Type", ENUMERATION, 0)                                        \
    X(POLICY, "Operation Policy Name", TEXT, KMIP_CHANGEABLE)                                      \
    X(STATE, "State", ENUMERATION, 0)                                                              \
    X(CREATED, "Initial Date", DATE, 0)                                                            \
    X(CHANGED, "Last Change Date", DATE, 0)                                                        \
    X(ORIGIN, "Original Creation Date", DATE, KMIP_AT_CREATION | KMIP_RECENT)                      \
    X(ACTIVATION, "Activation Date", DATE, KMIP_CHANGEABLE)                                        \
    X(PROCESS_START, "Process Start Date", DATE, KMIP_CHANGEABLE)                                  \
    X(PROTECT_STOP, "Protect Stop Date", DATE, KMIP_CHANGEABLE)                                    \
    X(DEACTIVATION, "Deactivation Date", DATE, KMIP_CHANGEABLE)                                    \
    X(COMPROMISE, "Compromise Date", DATE, 0)                                                      \
    X(OCCURRENCE, "Compromise Occurrence Date", DATE, 0)                                           \
    X(REVOCATION, "Revocation Reason", STRUCTURE, KMIP_BY_NAME)                                    \
    X(GROUP, "Object Group", TEXT, KMIP_CHANGEABLE | KMIP_MULTIPLE)                                \
    X(LINK, "Link", STRUCTURE, KMIP_CHANGEABLE | KMIP_MULTIPLE | KMIP_BY_NAME)                     \
    X(APPLICATION, "Application Specific Information", STRUCTURE, KMIP_CHANGEABLE | KMIP_MULTIPLE) \
    X(CONTACT, "Contact Information", TEXT, KMIP_CHANGEABLE)                                       \
    X(ALIAS, "Alternative Name", STRUCTURE, KMIP_CHANGEABLE | KMIP_MULTIPLE | KMIP_BY_NAME)        \
    X(DESCRIPTION, "Description", TEXT, KMIP_CHANGEABLE | KMIP_BY_NAME)                            \
    X(COMMENT, "Comment", TEXT, KMIP_CHANGEABLE | KMIP_BY_NAME)                                    \
    X(SENSITIVE, "Sensitive", BOOLEAN, KMIP_AT_CREATION | KMIP_RECENT)                             \
    X(EXTRACTABLE, "Extractable", BOOLEAN, KMIP_AT_CREATION | KMIP_RECENT)                         \
    X(ALWAYS_SENSITIVE, "Always Sensitive", BOOLEAN, KMIP_RECENT)                                  \
    X(NEVER_EXTRACTABLE, "Never Extractable", BOOLEAN, KMIP_RECENT)                                \
    X(GENERATOR, "Random Number Generator", STRUCTURE, KMIP_RECENT)                                \
    X(FRESH, "Fresh", BOOLEAN, KMIP_AT_CREATION | KMIP_RECENT)                                     \
    X(LEASE, "Lease Time", INTERVAL, KMIP_RECENT)                                                  \
    X(DIGEST, "Digest", STRUCTURE, KMIP_BY_NAME)                                                   \
    X(LIMITS, "Usage Limits", STRUCTURE, KMIP_AT_CREATION | KMIP_BY_NAME)                          \
    X(OWNER, KMIP_STATE_OWNER, TEXT, KMIP_INTERNAL | KMIP_MULTIPLE)                                \
    X(IMPORTED_ID, KMIP_STATE_IMPORTED_ID, TEXT, KMIP_INTERNAL)                                    \
    X(NEXT_NAME, KMIP_STATE_NEXT_NAME, STRUCTURE, KMIP_INTERNAL)                                   \
    X(PENDING, "y-ringkeep-pending", BOOLEAN, KMIP_INTERNAL)                                       \
    X(CUSTOM, "x-", ANY, KMIP_CHANGEABLE | KMIP_MULTIPLE)                                          \
    X(UNKNOWN, "", ANY, 0)

enum kmip_kind {
#define X(kind, name, type, rules) ATTR_##kind,
    KMIP_ATTRIBUTES(X)
#undef X
};

struct kmip_attribute {
    enum kmip_kind kind;
    unsigned rules;
    struct bytes name;
    uint64_t index;
    struct ttlv value;
};

/* Reads the name, index and value among a structure's fields. */
struct kmip_attribute kmip_attribute_of(struct ttlv structure);
struct kmip_attribute kmip_attribute_make(enum kmip_kind kind, struct bytes value);
/* Takes the next attribute off a list, skipping other items. */
bool kmip_attribute_next(struct bytes *list, struct kmip_attribute *out);
void kmip_attribute_put(struct ttlv_writer *list, const struct kmip_attribute *a);
/* Removes the attribute with a's name and index. */
void kmip_attribute_remove(struct ttlv_writer *list, const struct kmip_attribute *a);
/* Checks that a client may set it: `when` is KMIP_AT_CREATION or KMIP_CHANGEABLE. With 0, it
 * checks only the value. */
enum err kmip_attribute_check(struct kmip_call *c,
                              const struct kmip_attribute *a,
                              unsigned when) MUST_USE;
/* Appends another instance, and sets a->index. */
enum err kmip_attribute_add(struct kmip_call *c,
                            struct ttlv_writer *list,
                            struct kmip_attribute *a) MUST_USE;

/* These get or replace the first instance of an attribute. */
struct ttlv kmip_value(const struct ttlv_writer *list, enum kmip_kind kind);
uint64_t kmip_number(const struct ttlv_writer *list, enum kmip_kind kind);
void kmip_set(struct ttlv_writer *list, enum kmip_kind kind, struct bytes value);
void kmip_set_number(struct ttlv_writer *list, enum kmip_kind kind, uint64_t number);
void kmip_set_fields(struct ttlv_writer *list,
                     enum kmip_kind kind,
                     const struct ttlv_writer *fields);
/* Sets the remaining count of the list's Usage Limits. */
void kmip_set_allowance(struct ttlv_writer *list, uint64_t count);
void kmip_unset(struct ttlv_writer *list, enum kmip_kind kind); /* removes every instance */
/* Whether an instance has a's name and value. */
bool kmip_contains(const struct ttlv_writer *list, const struct kmip_attribute *a);
/* Returns true if the date attribute is set and is not in the future. */
bool kmip_passed(const struct ttlv_writer *list, enum kmip_kind kind, uint64_t now_s);

/* Copies text to a C string. Returns false if it is empty, too long or contains a NUL. */
bool kmip_text(struct bytes text, char out[RINGKEEP_NAME_MAX + 1]);
/* Copies the attribute's text if it is a Name that only one object may have. */
bool kmip_unique_name(const struct kmip_attribute *a, char out[RINGKEEP_NAME_MAX + 1]);

#endif
