/* SPDX-License-Identifier: Apache-2.0 */
/* Reads KMIP records when a key is copied or protected (gateway/kmip/object.h). Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_KMIP_STATE_H
#define RINGKEEP_PROTO_STORED_KMIP_STATE_H

#include "proto/kmip/ttlv.h"
#include "proto/stored/kind.h"

/* An imported object keeps its Unique Identifier in this attribute, and claims it as a name with
 * the suffix. No client can choose a name that ends like a version. */
#define KMIP_STATE_IMPORTED_ID "y-ringkeep-id"
#define KMIP_STATE_ID_SUFFIX "/id@1"
#define KMIP_STATE_NEXT_NAME "y-ringkeep-next-name" /* reserves a name during a rename */
#define KMIP_STATE_CLAIM 256u
#define KMIP_STATE_OWNER "y-ringkeep-owner"
/* Precedes an application's name as the owner of an object. No certificate's subject begins so. */
#define KMIP_OWNER_PREFIX "app:"
#define KMIP_SHARED_CLAIM (ID_SIZE + 1u) /* an id and the byte 1: several owners use the name */
#define KMIP_APPLICATION "kmip"          /* CKA_APPLICATION of a stored value */
/* Precedes a KMIP application's name in the label of its certificate, which members watch. */
#define KMIP_CLIENT_LABEL "kmip-client/"
#define KMIP_PORT 5696u

/* Whether these are the attributes of a value that KMIP stores as a data object, such as Secret
 * Data or a readable private key. Like a key, it can have a sealed state. */
bool kmip_is_value(struct bytes attributes);

/* The object id of the record that holds this object's state. */
void kmip_state_id(const uint8_t subject[ID_SIZE], uint8_t out[ID_SIZE]);
/* The record's attributes; empty if it is malformed. */
struct bytes kmip_state_attributes(struct bytes value);
/* The value of the first attribute with this name, or an absent item. */
struct ttlv kmip_state_value(struct bytes attributes, const char *name);
/* The values of KMIP's attribute State, and the one that these attributes give at this time. */
enum kmip_stage { KMIP_PRE_ACTIVE = 1, KMIP_ACTIVE, KMIP_DEACTIVATED, KMIP_COMPROMISED };
enum kmip_stage kmip_state_at(struct bytes attributes, uint64_t now_s);
/* Takes attributes off the list, up to and including the next that may have a claim, and copies
 * that claim's name. False at the end. */
bool kmip_state_next_claim(struct bytes *attributes, char name[KMIP_STATE_CLAIM]);
/* The name of an owner's own claim (gateway/kmip/names.h). */
void kmip_state_own_claim(enum stored_kind kind,
                          const char *name,
                          struct bytes owner,
                          char out[KMIP_STATE_CLAIM]);
/* If this is the name of an own claim, gets the object id of that name's common claim. */
bool kmip_state_common_claim(const char *own, uint8_t out[ID_SIZE]);
bool kmip_state_is_own_claim(const char *name, const uint8_t common[ID_SIZE]);
/* Walks the claims that attributes support: for each name the common one, and then the own. */
struct kmip_claims {
    struct bytes attributes; /* the caller sets this, and zeroes the rest */
    struct bytes owner;
    bool is_public, own_follows;
    enum stored_kind kind;
    char name[KMIP_STATE_CLAIM];
};
bool kmip_claims_next(struct kmip_claims *i);
/* The object id in a claim's value; empty if the value is malformed. */
struct bytes kmip_claim_holder(struct bytes value);
/* Whether the attributes support a claim. A claim without that support is free. */
bool kmip_state_claims(struct bytes attributes, const char *name);
/* Returns a positive number if a is newer than b, and a negative one if older. The life cycle stage
 * outranks the last change time, so choosing the newer record never undoes a revocation. */
int kmip_state_compare(struct bytes a, struct bytes b);
int kmip_state_compare_stages(struct bytes a, struct bytes b); /* ignores the change times */
/* Whether one record may replace the other while their object is protected: it describes the same
 * object, leaves it an owner, and undoes no revocation. Every KMIP operation meets this. */
bool kmip_state_may_follow(struct bytes before, struct bytes after);

#endif
