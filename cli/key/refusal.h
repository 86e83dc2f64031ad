/* SPDX-License-Identifier: Apache-2.0 */
/* Foresees the cluster's refusals, so that a dry run reports them and no loss is announced in vain.
 * Each function changes nothing, and leaves its explanation for client_use_fail. What cannot be
 * read causes no refusal: the cluster decides. */
#ifndef RINGKEEP_CLI_KEY_REFUSAL_H
#define RINGKEEP_CLI_KEY_REFUSAL_H

#include "client/named/gather.h"

/* ERR_ROLE if the login may not change or destroy stored objects. */
enum err key_refusal_of_write(const struct record_store *store) MUST_USE;
/* The same, and ERR_PROHIBITED if the object is not destroyable. */
enum err key_refusal_of_destruction(const struct record_store *store,
                                    const uint8_t id[ID_SIZE]) MUST_USE;
/* ERR_ROLE or ERR_POLICY if the selected objects cannot be extracted into a blob. */
enum err key_refusal_of_extraction(const struct record_store *store,
                                   const struct inventory *v) MUST_USE;
/* ERR_ROLE or ERR_POLICY if the masking key's rollover cannot start, or end. */
enum err key_refusal_of_rollover(const struct record_store *store, bool start) MUST_USE;

#endif
