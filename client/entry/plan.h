/* SPDX-License-Identifier: Apache-2.0 */
/* The objects that an import will create. Internal. */
#ifndef RINGKEEP_CLIENT_ENTRY_PLAN_H
#define RINGKEEP_CLIENT_ENTRY_PLAN_H

#include "client/entry/view.h"

struct entry_plan {
    const struct entry_import *import;
    struct entry_view view;
    struct entry_object names;   /* the label and CKA_ID that the user chose */
    struct entry_object *object; /* keys come before certificates */
    size_t count;
    bool is_created;                 /* every needed object is written */
    struct entry_object *leaf;       /* without keys, the certificate that takes `names` */
    struct entry_index keys;         /* by CKA_LABEL, and by entry_public as CKA_VALUE */
    struct entry_index certificates; /* by CKA_VALUE and CKA_SUBJECT; by CKA_ISSUER unless roots */
    struct entry_index wanted;       /* the certificates, for entry_search_all */
};
void entry_plan_drop(struct entry_plan *p);
#define ENTRY_PLAN_SCOPED __attribute__((cleanup(entry_plan_drop))) struct entry_plan

/* Builds the templates from the file alone (plan.c). */
enum err entry_plan_file(struct entry_plan *p) MUST_USE;
/* Reads the keyring, finds each certificate's key, and settles their names (pairing.c). */
enum err entry_plan_pairs(struct entry_plan *p) MUST_USE;
/* Gives `to` an attribute of `from`, unless that is empty. */
enum err entry_inherit(struct entry_object *to,
                       const struct entry_object *from,
                       uint32_t type) MUST_USE;

/* -- renew.c -- */
/* The `decide` of a certificate; its arg is the plan. Marks what the certificate supersedes. */
enum err entry_decide_certificate(struct entry_view *v,
                                  const struct entry_creation *c,
                                  bool *needed) MUST_USE;
/* Refuses, before anything is created, a second certificate for a key, or to replace what this
 * login cannot destroy. */
enum err entry_check_certificate(struct entry_plan *p, struct entry_object *o) MUST_USE;
/* Whether the certificate is meant for a CA, or has issued one in the file or the keyring. */
bool entry_is_of_ca(const struct entry_plan *p, struct entry_object *o);
/* Destroys the superseded certificates, and the issuers that only they needed. */
enum err entry_retire(struct entry_plan *p) MUST_USE;
void entry_report_retired(struct entry_plan *p);

#endif
