/* SPDX-License-Identifier: Apache-2.0 */
/* The filter of a FIND request, which selects the objects that may match. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_FILTER_H
#define RINGKEEP_APPLIANCE_OBJECT_FILTER_H

#include "appliance/request/request.h"
#include "keyring/store/tags.h"

struct Ringkeep__KeyringRow;

struct find_filter {
    enum { FILTER_NONE, FILTER_TEMPLATE, FILTER_OBJECT_ID, FILTER_HANDLE } kind;
    struct bytes value; /* the template or the object id, borrowed from the request */
    uint64_t handle;
    struct tags_query tags; /* the template's search tags */
};

/* Parses the filter in the request's message. Returns ERR_MALFORMED if it is invalid. */
enum err find_filter_parse(const struct request *r, struct find_filter *out) MUST_USE;
/* Sets *out if the search index is complete enough for a template search. Requires r->view. */
enum err find_filter_indexed(const struct request *r, bool *out) MUST_USE;
/* Copies the tags from the core's SEARCH_TAGS reply. ERR_PROTOCOL if they are malformed. */
enum err find_filter_take_tags(struct find_filter *f, const struct core_reply *core) MUST_USE;
/* Advances the search past handle `after`, like tags_next but for any kind of filter. */
enum err find_filter_next(const struct find_filter *f,
                          const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t after,
                          struct tags_step *out) MUST_USE;
/* Whether the client's cache is current, for both the objects and the keyring's record. */
bool find_filter_is_current(const struct request *r, const struct Ringkeep__KeyringRow *row);

#endif
