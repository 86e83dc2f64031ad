/* SPDX-License-Identifier: Apache-2.0 */
/* The sets of proto/table/state.def. For the set `member`, as for every other, this declares:
 *
 *   enum state_member        its values, after STATE_MEMBER_ABSENT and STATE_MEMBER_OTHER
 *   state_member_text(value) the released text; "" for those two
 *   state_member_of(text)    the value: ABSENT for NULL or "", and OTHER for a text that is not in
 *                            the table, which a later release may send
 *
 * Pure functions; thread-safe. */
#ifndef RINGKEEP_PROTO_STATE_H
#define RINGKEEP_PROTO_STATE_H

#define SET(name, prefix)                                                                          \
    enum state_##name                                                                              \
    {                                                                                              \
        prefix##_ABSENT, prefix##_OTHER,
#define STATE(value, text) value,
#define DETAILED(value, text) value,
#define END(name)                                                                                  \
    }                                                                                              \
    ;                                                                                              \
    const char *state_##name##_text(enum state_##name value);                                      \
    enum state_##name state_##name##_of(const char *text);
#include "proto/table/state.def"

#endif
