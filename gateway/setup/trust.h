/* SPDX-License-Identifier: Apache-2.0 */
/* Whether applications can trust a gateway, with the address and the ca.crt that `app add` gives
 * them. */
#ifndef RINGKEEP_GATEWAY_SETUP_TRUST_H
#define RINGKEEP_GATEWAY_SETUP_TRUST_H

#include "base/bytes.h"
#include "gateway/common/config.h"

/* Beside the configuration: the URLs that setup has given this gateway and the kit's others. */
#define SETUP_KNOWN "gateway.known"

struct setup_known {
    char own[GATEWAY_URL], twins[LIMIT_SETUP_TWINS][LIMIT_ADDRESS];
    size_t twin_count;
};
/* A missing or damaged file reads as empty. */
void setup_known_read(const char *config_path, struct setup_known *out);
enum err setup_known_write(const char *config_path, const struct setup_known *k) MUST_USE;

/* Reads a file of certificates as UTF-8 text. ERR_NOTFOUND: there is none. ERR_CONFIG: it has no
 * certificate, or has a private key. Logs nothing. */
enum err setup_read_trusted(const char *path, struct buf *text) MUST_USE;

/* Looks at the files, and logs a warning for each problem. */
void setup_trust_warn(const char *config_path, const struct gateway_config *c);
void setup_trust_warn_kmip(const char *config_path, const struct gateway_config *c);
/* Also connects to the gateways if this one runs, and logs each step. ERR_CONFIG: an application
 * would refuse a certificate. A gateway that cannot be reached is only a warning. */
enum err setup_trust_check(const char *config_path,
                           const struct gateway_config *c,
                           bool is_running) MUST_USE;

#endif
