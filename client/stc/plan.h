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
    uint16_t field[CORE_SECTIONS], has[CORE_SECTIONS]; /* offsets in Reply, or 0 if not returned */
    unsigned ids;                                      /* number of expected object ids */
    uint8_t id[LIMIT_OBJECTS_PER_COMMAND][ID_SIZE];
    bool unpacks; /* it has a container's objects, with the core's receipts in `data` */
    bool lists;   /* it is a listing, with any objects and possibly no sealed part */
};

#define STC_OUTLINE 32u
struct stc_plan {
    struct stc_request request;
    struct stc_expected *expected;
    const struct stc_known *known;
    uint8_t scratch[CORE_SECTIONS][STC_OUTLINE]; /* a hash, object reference or reduced template */
};

/* Moves the field into the sealed request, so that only the core sees it. */
void stc_hide(struct stc_plan *p, size_t section, ProtobufCBinaryData *field);
/* Hides a template, except for the key's type and size, which the daemon needs for scheduling. */
void stc_template(struct stc_plan *p, size_t section, ProtobufCBinaryData *field);
/* Hides a search template. The daemon learns only which indexed attributes it names. */
void stc_search(struct stc_plan *p, size_t section, ProtobufCBinaryData *field);
/* Hides the mechanism, except for slow RSA key generation and algorithms that a member may lack. */
void stc_mechanism(struct stc_plan *p, uint64_t *field);
/* Authenticates the field, so that the daemon can read it but not change it. */
void stc_bind(struct stc_plan *p, size_t section, ProtobufCBinaryData field);
/* Has the daemon supply this stored object's blob, at no less than its known generation. */
void stc_stored(struct stc_plan *p, size_t section, ProtobufCBinaryData id);
/* Names a key with stc_stored, or with stc_bind if it is a session key. `key` may be NULL. */
void stc_key(struct stc_plan *p, size_t section, const struct Ringkeep__KeyRef *key);
/* Has the daemon supply the keyring's record. */
void stc_record(struct stc_plan *p, size_t section);
/* Lets the daemon supply any content for the section. */
void stc_from_daemon(struct stc_plan *p, size_t section);

/* Lets the daemon read this section of the reply. */
void stc_shows(struct stc_plan *p, size_t section);
/* Expects one more object in the reply, with this id. */
void stc_object(struct stc_plan *p, ProtobufCBinaryData id);
/* Maps a section of the core's reply to a field of Reply. Adjacent hidden sections may share
 * one. */
#define STC_RETURNS(p, section, name)                                                              \
    ((p)->expected->field[section] = offsetof(Ringkeep__Reply, name),                              \
     (p)->expected->has[section] = offsetof(Ringkeep__Reply, has_##name))

/* A row of the table in requests.c. stc_row_of returns NULL if STC cannot carry the request. */
struct stc_row {
    void (*plan)(struct stc_plan *p, void *message); /* NULL if the core is not involved */
    uint16_t command;
    uint16_t field, has; /* offsets of the message's `stc` */
    bool is_public;      /* it has no secret, and may be sent before a login */
};
const struct stc_row *stc_row_of(unsigned frame_type);

#endif
