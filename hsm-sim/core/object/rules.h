/* SPDX-License-Identifier: Apache-2.0 */
/* The core's attribute table, with one row per attribute type (hsm-sim/core/object/rules.c). */
#ifndef RINGKEEP_HSM_SIM_CORE_OBJECT_RULES_H
#define RINGKEEP_HSM_SIM_CORE_OBJECT_RULES_H

#include "base/bytes.h"

enum object_form { OBJECT_BOOL, OBJECT_U64, OBJECT_RAW, OBJECT_DATE, OBJECT_MECHANISMS };
/* How a template's value is handled when an object is created. */
enum object_take {
    OBJECT_STORE,    /* stored as an attribute */
    OBJECT_CLASS_IS, /* must match the request */
    OBJECT_TOKEN_IS,
    OBJECT_PRIVATE_IS,
    OBJECT_TYPE_IS,
    OBJECT_FLAG, /* sets a flag in the key section */
    OBJECT_USAGE,
    OBJECT_DATES,
    OBJECT_ALLOWED,
    OBJECT_LIST,       /* a template for other keys; stored, and sets SEAL_HAS_TEMPLATE */
    OBJECT_FALSE_ONLY, /* a privilege that no template can grant */
    OBJECT_COMPUTED,   /* set only by the core */
    OBJECT_PARAMETER   /* read by the code that creates or checks the key */
};
enum object_change_rule { OBJECT_FIXED, OBJECT_FREE, OBJECT_ONLY_DOWN, OBJECT_ONLY_UP };

/* Bits of object_rule.classes; each is 1 << the CKO_ class. */
#define OBJECT_IN_DATA 1u
#define OBJECT_IN_CERT 2u
#define OBJECT_IN_PUBLIC 4u
#define OBJECT_IN_PRIVATE 8u
#define OBJECT_IN_SECRET 16u

struct object_rule {
    uint32_t type; /* the CKA_ number */
    uint8_t form, take, change;
    uint8_t classes; /* the classes that may have it */
    uint32_t flag;   /* the SEAL_ flag of an OBJECT_FLAG rule */
    uint32_t limit;  /* maximum size of the value, in bytes */
};
const struct object_rule *object_rule_find(uint32_t type);
/* Checks that the value has the rule's format and size. ERR_ATTRIBUTE. */
enum err object_rule_form(const struct object_rule *rule, struct bytes value) MUST_USE;
/* Converts YYYYMMDD to the Unix time of that day's start. ERR_ATTRIBUTE if it is invalid. */
enum err object_rule_date(struct bytes digits, uint64_t *out) MUST_USE;
/* Formats a Unix time as YYYYMMDD, in UTC. */
void object_rule_format_date(uint64_t seconds, uint8_t out[8]);

#endif
