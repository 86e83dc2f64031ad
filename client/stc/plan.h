/* SPDX-License-Identifier: Apache-2.0 */
/* Divides a request between the core and the daemon. A plan describes the core operation that the
 * daemon will start, and works on a copy of the message, from which it removes the secrets.
 * Sections that it does not name reach the core empty, and return hidden from the daemon. */
#ifndef RINGKEEP_CLIENT_STC_PLAN_H
#define RINGKEEP_CLIENT_STC_PLAN_H

#include <protobuf-c/protobuf-c.h>

#include "proto/stc/message.h"

struct Ringkeep__KeyRef;
struct stc_known;

/* What the reply must contain. */
struct stc_expected {
    struct stc_head head;
    uint16_t field[CORE_SECTIONS], has[CORE_SECTIONS]; /* offsets in Reply; 0: not returned */
    unsigned ids;                                      /* of the objects in it, in order */
    uint8_t id[LIMIT_OBJECTS_PER_COMMAND][ID_SIZE];
    bool unpacks; /* the objects of a container, with the core's receipts in data */
    bool lists;   /* any objects, and possibly nothing else from the core */
};

#define STC_OUTLINE 32u
struct stc_plan {
    struct stc_request request;
    struct stc_expected *expected;
    const struct stc_known *known;
    uint8_t scratch[CORE_SECTIONS][STC_OUTLINE]; /* a hash, an object or an outline */
};

/* The field goes only to the core. */
void stc_hide(struct stc_plan *p, size_t section, ProtobufCBinaryData *field);
/* The same for a template. The daemon keeps the key's type and size, to schedule the work. */
void stc_template(struct stc_plan *p, size_t section, ProtobufCBinaryData *field);
/* The same for a search. The daemon learns which indexed attributes it names. */
void stc_search(struct stc_plan *p, size_t section, ProtobufCBinaryData *field);
/* Hides the mechanism, unless it is slow or not every member may have it. */
void stc_mechanism(struct stc_plan *p, uint64_t *field);
/* The daemon can read the field, but not change it. */
void stc_bind(struct stc_plan *p, size_t section, ProtobufCBinaryData field);
/* The daemon adds the blob of this stored object. */
void stc_stored(struct stc_plan *p, size_t section, ProtobufCBinaryData id);
/* A stored or a session object; NULL is fine. */
void stc_key(struct stc_plan *p, size_t section, const struct Ringkeep__KeyRef *key);
/* The daemon adds the keyring's record. */
void stc_record(struct stc_plan *p, size_t section);
/* The daemon chooses the section. */
void stc_leave(struct stc_plan *p, size_t section);

/* The daemon can read this section of the reply. */
void stc_shows(struct stc_plan *p, size_t section);
/* The reply has one more object, with this id. */
void stc_object(struct stc_plan *p, ProtobufCBinaryData id);
/* The section is this field of the Reply. Adjacent hidden sections may share a field. */
#define STC_RETURNS(p, section, name)                                                              \
    ((p)->expected->field[section] = offsetof(Ringkeep__Reply, name),                              \
     (p)->expected->has[section] = offsetof(Ringkeep__Reply, has_##name))

/* requests.c. NULL: the request cannot be sent with STC. */
struct stc_row {
    void (*plan)(struct stc_plan *p, void *message); /* NULL: only the daemon answers it */
    uint16_t command;
    uint16_t field, has; /* offsets of the message's `stc` */
    bool is_public;      /* it has no secret, and may be sent before a login */
};
const struct stc_row *stc_row_of(unsigned frame_type);

#endif
