/* SPDX-License-Identifier: Apache-2.0 */
/* The filter of a FIND: which objects of the keyring are worth opening. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_FILTER_H
#define RINGKEEP_APPLIANCE_OBJECT_FILTER_H

#include "appliance/request/request.h"
#include "keyring/store/tags.h"

struct find_filter {
    enum { FILTER_NONE, FILTER_TEMPLATE, FILTER_OBJECT_ID, FILTER_HANDLE } kind;
    struct bytes value; /* the template or the object id, borrowed from the request */
    uint64_t handle;
    struct tags_query tags; /* of the template */
};

/* From the request's message. ERR_MALFORMED. */
enum err find_filter_parse(const struct request *r, struct find_filter *out) MUST_USE;
/* Is the index complete enough to answer a template? While r->view is open. */
enum err find_filter_indexed(const struct request *r, bool *out) MUST_USE;
/* Takes the core's reply to SEARCH_TAGS. ERR_PROTOCOL. */
enum err find_filter_take_tags(struct find_filter *f, const struct core_reply *core) MUST_USE;
/* As tags_next, for any kind of filter. */
enum err find_filter_next(const struct find_filter *f,
                          const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t after,
                          struct tags_step *out) MUST_USE;

#endif
