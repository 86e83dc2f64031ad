/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster of `ringkeep dev`: one member, the keyring and client `dev`, and a gateway. */
#ifndef RINGKEEP_CLI_APPLY_DEV_H
#define RINGKEEP_CLI_APPLY_DEV_H

#include "cli/scratch.h"

#define DEV_NAME "dev"
/* Files in the directory. */
#define DEV_SOCKET "member/ctl/admin.sock"
#define DEV_SECRETS "secrets"
#define DEV_PIN "keyring.pin"
#define DEV_CLIENT "client/ringkeep.conf"
#define DEV_CERTIFICATE "ca.crt"
#define DEV_TOKEN "gateway.token"

enum dev_port {
    DEV_PORT_CLIENT,
    DEV_PORT_PEER,
    DEV_PORT_ADMIN,
    DEV_PORT_TRANSIT,
    DEV_PORT_MONITORING
};

struct dev {
    struct cli *s;
    struct scratch scratch;
    char dir[CLI_PATH];     /* absolute */
    char gateway[CLI_PATH]; /* the program, or "" if it is not installed */
    uint16_t port[SCRATCH_PORTS];
};

/* Creates or locks the directory, makes it the working directory, and begins d->scratch. */
enum err dev_open(struct dev *d) MUST_USE;
/* Returns when the keyring and the gateway serve. */
enum err dev_start(struct dev *d) MUST_USE;
/* Reports a failure together with the ends of the logs, which are about to be removed. */
enum err dev_fail(struct dev *d, const char *what) MUST_USE;
/* Finds the PKCS#11 module that was installed with this program. */
bool dev_find_module(char out[CLI_PATH]);

#endif
