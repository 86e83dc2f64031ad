/* SPDX-License-Identifier: Apache-2.0 */
/* A member's TLS files once its cluster has rotated the CA. Loop thread.
 *   ca.crt               the CA and, during an overlap, the previous one
 *   ca-clients.crt       all CAs whose clients may ask for a new certificate
 *   server.crt           during an overlap, followed by the link to the previous CA
 *   server-previous.crt  what HTTPS presents in the first days of an overlap, because some TLS
 *                        libraries refuse the link */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_CA_FILES_H
#define RINGKEEP_APPLIANCE_PERIODIC_CA_FILES_H

#include "appliance/task/appliance.h"
#include "keyring/store/ca.h"

/* Updates the TLS files from the cluster row. Sets *renew if a new server certificate is needed. */
enum err ca_files_write(const struct appliance *a,
                        const struct Ringkeep__ClusterRow *c,
                        bool *renew) MUST_USE;
enum err ca_files_write_server(const struct appliance *a, struct bytes certificate) MUST_USE;

#endif
