/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the keys and certificates in tls/, and repairs them. Only member.key cannot be made again,
 * because the membership list pins it, so it has a second copy. The other files are set aside, and
 * periodic/certificate.h or the cluster then writes new ones. The files are small, so the calling
 * thread does the I/O. */
#ifndef RINGKEEP_APPLIANCE_STATE_TLS_FILES_H
#define RINGKEEP_APPLIANCE_STATE_TLS_FILES_H

#include "appliance/task/settings.h"
#include "base/crypt/x509.h"

enum tls_file {
    TLS_MEMBER_KEY,
    TLS_MEMBER_SPARE,
    TLS_MEMBER_CERT,
    TLS_SERVER_KEY,
    TLS_SERVER_SELF,
    TLS_SERVER_CERT,
    TLS_SERVER_PREVIOUS,
    TLS_CA,
    TLS_CA_CLIENTS,
    TLS_FILES
};

enum tls_file_state {
    TLS_FILE_SOUND,
    TLS_FILE_ABSENT,  /* and not needed yet */
    TLS_FILE_MISSING, /* although it was there */
    TLS_FILE_DAMAGED, /* malformed, or not the key or certificate that it should be */
    TLS_FILE_UNREADABLE,
};

struct tls_owner {
    const uint8_t *pinned; /* the hash of the key that peers know; NULL outside a cluster */
    bool alone;            /* the cluster has no other member */
    bool running;          /* certificates may be in the middle of their renewal */
};

struct tls_files {
    enum tls_file_state state[TLS_FILES];
    bool key_is_lost; /* neither copy of member.key is the pinned one */
};

const char *tls_file_name(enum tls_file file);
/* Changes nothing. A member that is alone may go on with a key that is not the pinned one. */
void tls_files_examine(const struct settings *s,
                       const struct tls_owner *owner,
                       struct tls_files *out);
/* ERR_CORRUPT: member.key is lost, and nothing was changed. ERR_IO. */
enum err tls_files_repair(const struct settings *s, const struct tls_owner *owner) MUST_USE;

#endif
