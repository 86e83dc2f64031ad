/* SPDX-License-Identifier: Apache-2.0 */
/* Maps the deletion column of stored.def to the enum destroys value that the Raft log records. */
#include "proto/stored/destroys.h"

enum destroys destroys_of(enum stored_kind kind)
{
    switch (stored_row(kind)->deletion) {
        case STORED_DELETE_REVOKE: return DESTROYS_CREDENTIAL;
        case STORED_DELETE_SUPERSEDE: return DESTROYS_LOGIN;
        case STORED_DELETE_TOMBSTONE:
        case STORED_DELETE_FORGET: break;
    }
    if (stored_is_record(kind)) {
        return DESTROYS_RECORD;
    }
    return DESTROYS_OBJECT;
}
