/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep.conf: a client's registrations at one cluster or at several
 * (docs/reference/configuration.md). Paths in the
 * result are absolute or relative to the working directory, never to the file. */
#ifndef RINGKEEP_CLIENT_CONFIG_H
#define RINGKEEP_CLIENT_CONFIG_H

#include "base/bytes.h"
#include "base/limits.h"

#define CLIENT_PATH 1024u

struct client_config {
    char path[CLIENT_PATH]; /* the configuration file */
    char section[16];       /* the name of this cluster's section */
    char certificate[CLIENT_PATH];
    char key[CLIENT_PATH];
    char ca[CLIENT_PATH];
    char state[CLIENT_PATH];
    char members_file[CLIENT_PATH +
                      8]; /* addresses from the last map, saved next to the state file */
    uint8_t cluster_id[ID_SIZE];
    char members[LIMIT_MEMBERS][LIMIT_ADDRESS];
    size_t member_count;
    unsigned clusters; /* bit i is set if the file configures cluster i */
    unsigned role;     /* the role that users log in as, for all clusters; 0 if it is not set */
    bool discovery;    /* also use the addresses that the members advertise */
    bool relogin;      /* keep passwords, to log in again when a login ends; for all clusters */
    bool agent;        /* the PKCS#11 module uses `ringkeep agent`; for all clusters */
    bool stc;          /* every login uses a Secure Trusted Channel */
};

/* Finds the configuration: path if given, else RINGKEEP_CONF, the user's directory, then /etc.
 * Returns ERR_NOTFOUND or ERR_CONFIG with a message in error. */
enum err client_config_find(const char *path,
                            char out[CLIENT_PATH],
                            char *error,
                            size_t error_size) MUST_USE;
/* Returns why this process ignores the RINGKEEP_CONF that is set, or NULL if it does not. */
const char *client_config_ignored(void);
/* Parses the entire file and returns the settings of cluster `index` (0 to LIMIT_CLUSTERS - 1).
 * Returns ERR_NOTFOUND with a message if the file has no section for a nonzero index. */
enum err client_config_read(const char *path,
                            unsigned index,
                            struct client_config *out,
                            char *error,
                            size_t error_size) MUST_USE;

#endif
