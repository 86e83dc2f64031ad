/* SPDX-License-Identifier: Apache-2.0 */
/* The recovery kit: a directory with all that a restore needs besides a backup and the shares
 * (docs/operations/disaster-recovery.md). The command line and the gateway both write to it. After
 * an error, base/syserr.h has the cause. */
#ifndef RINGKEEP_HOST_KIT_H
#define RINGKEEP_HOST_KIT_H

#include <limits.h>

#include "base/bytes.h"

#define KIT_SECRETS "cluster.secrets"
#define KIT_README "README.txt"
#define KIT_KEYRINGS "keyrings" /* holds KEYRING.ROLE.pin */
#define KIT_PIN_ENDING ".pin"
#define KIT_GATEWAYS "gateways"             /* holds a directory for each gateway */
#define KIT_GATEWAY_CA_KEY "gateway-ca.key" /* issues the gateways' TLS certificates */
#define KIT_GATEWAY_CA "gateway-ca.crt"
#define KIT_FILE_MAX (1u << 20)
#define KIT_VERSIONS 1000u /* of one file */
#define KIT_VERSION_PATH (PATH_MAX + 16)

enum err kit_path(const char *directory, const char *name, char out[PATH_MAX]) MUST_USE;
/* Fails for a label that cannot be part of a file's name. */
enum err kit_password_path(const char *kit,
                           const char *keyring,
                           const char *role,
                           char out[PATH_MAX]) MUST_USE;
enum err kit_read(const char *path, struct buf *out) MUST_USE;
/* Creates the private directory that holds `path`, unless it exists. */
enum err kit_make_parent(const char *path) MUST_USE;
/* Finds the first of PATH.1, PATH.2 and so on that does not exist. If all exist, it fails, and
 * `out` is the last. */
enum err kit_version_path(const char *path, char out[KIT_VERSION_PATH]) MUST_USE;
/* Writes a private file. Different content that was there is kept as PATH.1, PATH.2 and so on,
 * because an older backup needs it. */
enum err kit_store(const char *path, struct bytes content) MUST_USE;

#endif
