/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep-gateway setup` writes a gateway's files (files.c) and starts it (start.c). Each step
 * keeps what exists, so a repeated setup resumes. Every function logs why it fails. */
#ifndef RINGKEEP_GATEWAY_SETUP_SETUP_H
#define RINGKEEP_GATEWAY_SETUP_SETUP_H

#include <sys/types.h>

#include "base/crypt/x509_server.h"
#include "gateway/common/config.h"
#include "gateway/common/writer.h"

/* The gateway with this configuration is the system's service. Any other keeps all its files beside
 * its configuration, and runs as the user who starts it. */
#define SERVICE_CONFIG "/etc/ringkeep-gateway/gateway.conf"
#define SERVICE_NAME "ringkeep-gateway" /* of the program, the user and the unit */
#define SERVICE_STATE "/var/lib/ringkeep-gateway"
#define SERVICE_LOGS "/var/log/ringkeep-gateway"
#define SERVICE_RUN "/run/ringkeep-gateway"

/* Beside the configuration */
#define SETUP_KEY "tls.key"
#define SETUP_CERTIFICATE "tls.crt"
#define SETUP_FIRST_FREE_PORT 1024u /* lower ones need privileges by default */

struct setup_options {
    const char *address, *monitoring, *keyring, *name, *client, *pin_file; /* NULL if not given */
    const char *kit, *tokens;
    const char *ssh;    /* the machine that gets the gateway, or NULL for this one */
    char *const *words; /* all arguments, which that machine gets as well */
    bool kit_on_stdin;  /* this is that machine */
    bool no_start, restore;
    bool kmip;
    const char *kmip_address, *kmip_keyring, *kmip_pin_file;
    const char *passed[LIMIT_SETUP_ARGUMENTS]; /* further arguments of `ringkeep app add` */
    size_t passed_count;
};

/* Creates the configuration, unless it exists, with its certificate, keyring and client. Then reads
 * it into `out`, which must be zeroed. */
enum err setup_files(const char *config_path,
                     const struct setup_options *o,
                     struct gateway_config *out) MUST_USE;
/* The two ends of --ssh (remote.c). The second is setup_files with the kit that the first sends. */
enum err setup_over_ssh(const struct setup_options *o) MUST_USE;
enum err setup_files_from_stdin(const char *config_path,
                                const struct setup_options *o,
                                struct gateway_config *out) MUST_USE;
/* Starts the gateway, unless it runs, and waits until it serves. May give up root. */
enum err setup_start(const char *config_path, const struct gateway_config *config) MUST_USE;

/* Makes root the service's user if this is the service's configuration. A client writes files, and
 * the service could not read root's. Call it before any thread starts. */
enum err setup_become_service(const char *config_path) MUST_USE;
/* Runs a program to its end, and returns whether it succeeded. Its standard output is discarded. */
bool setup_run(const char *const *argv);

/* -- what the steps share. Only ERR_CONFIG and ERR_REFUSED are logged already. -- */
struct setup_plan {
    const struct setup_options *o;
    const char *config_path, *keyring;
    const char *name;  /* of the client */
    const char *state; /* the client's directory is beside this path */
    bool service;
    uid_t user; /* of the service */
    gid_t group;
    char host[LIMIT_ADDRESS], url[GATEWAY_URL], listen[GATEWAY_URL], monitoring[GATEWAY_URL];
    char client[PATH_MAX], pin_file[PATH_MAX]; /* as the configuration names them */
    unsigned port;
    struct {
        char name[GATEWAY_NAME], url[GATEWAY_URL];
    } twins[LIMIT_SETUP_TWINS]; /* the kit's other gateways for the same keyring */
    size_t twin_count;
};

bool setup_exists(const char *path);
/* Finds the path by which the configuration names a file. */
enum err setup_refer_to(const struct setup_plan *p, const char *given, char out[PATH_MAX]) MUST_USE;
void setup_write_setting(struct writer *w, const char *key, const char *value);
/* Tries the plan's addresses. `old` is the configuration that they replace, or NULL. */
enum err setup_check_ports(const struct setup_plan *p, const struct gateway_config *old) MUST_USE;
/* Applies the options to an existing configuration, and reads it into `c` again. */
enum err setup_correct(struct setup_plan *p, struct gateway_config *c) MUST_USE;
/* Runs `check --startup`, which logs what prevents a start. */
bool setup_can_start(const char *config_path);
/* Has setup_start restart a running gateway, even in a later run. Call it before the change. */
enum err setup_request_restart(const struct setup_plan *p) MUST_USE;

/* Refuses files from which no certificate for p->host can come. Writes nothing. */
enum err setup_certificate_check(const struct setup_plan *p, struct x509_files own) MUST_USE;
/* Provides a certificate if there is none, or if the CA's lacks p->host, and completes ca.crt. */
enum err setup_certificate_make(const struct setup_plan *p, struct x509_files own) MUST_USE;
bool setup_certificate_names(const char *certificate, const char *host);
void setup_certificate_warn_twins(const struct setup_plan *p, const char *certificate);
/* Moves the CA into the kit, unless that has another. */
enum err setup_authority_keep(const struct setup_plan *p) MUST_USE;

/* Copies a file, but never replaces one with other content, which may be the only copy. */
enum err setup_copy(const char *from, const char *to, const char *what) MUST_USE;
/* Lets the service read a file, but not change it. */
enum err setup_share(const struct setup_plan *p, const char *path, mode_t mode) MUST_USE;
enum err setup_make_state(const struct setup_plan *p) MUST_USE; /* the service's directory */
/* Completes the directory of a client of which only the key is left. */
enum err setup_register_again(const struct setup_plan *p,
                              const struct gateway_mount_config *m) MUST_USE;

/* Refuses a keyring whose password neither `given` nor a kit would keep. `option` names `given`. */
enum err setup_check_password(const struct setup_plan *p,
                              const char *keyring,
                              const char *given,
                              const char *option) MUST_USE;
/* Creates p's keyring and client, and keeps the password in this file beside the configuration. */
enum err setup_add_client(const struct setup_plan *p, const char *pin_name) MUST_USE;
enum err setup_give_directories(const struct setup_plan *p) MUST_USE;    /* to the service */
enum err setup_check_value(const char *value, size_t capacity) MUST_USE; /* of a setting */
enum err setup_check_port(const struct setup_plan *p,
                          const struct gateway_config *old,
                          const char *address,
                          const char *option) MUST_USE;
/* Changes one setting of a file, and keeps all other lines. */
enum err setup_edit(const char *path,
                    const char *section,
                    const char *key,
                    const char *value) MUST_USE;

/* -- kmip.c -- */
const char *setup_kmip_keyring(const struct setup_options *o);  /* NULL unless they ask for KMIP */
enum err setup_kmip_check(const struct setup_plan *p) MUST_USE; /* only the options */
/* Turns on or moves KMIP, and then reads `c` again. `old_url` is the gateway's before this run. */
enum err setup_kmip(struct setup_plan *p, struct gateway_config *c, const char *old_url) MUST_USE;
/* The plan for the client of KMIP's own mount, which is set up and kept like the first client. */
struct setup_kmip_client {
    struct setup_plan plan;
    char name[LIMIT_LABEL + 1], state[PATH_MAX];
};
void setup_kmip_client_name(const char *gateway, char out[LIMIT_LABEL + 1]);
void setup_kmip_client(const struct setup_plan *p, const char *name, struct setup_kmip_client *out);
/* Keeps the service from exchanging that client's directory, until setup_give_directories. */
enum err setup_kmip_make_state(const struct setup_plan *client) MUST_USE;

/* -- kit.c -- */
/* Refuses a kit that would lose what setup stores in it. */
enum err setup_kit_check_location(const struct setup_options *o) MUST_USE;
enum err setup_kit_check(const struct setup_plan *p) MUST_USE;
/* With such a kit, a repeated setup adds nothing that it would have to store there. */
bool setup_kit_is_read_only(const struct setup_plan *p);
/* Refuses a kit whose instructions name another cluster than the client's. */
enum err setup_kit_check_cluster(const struct setup_plan *p, const char *client) MUST_USE;
/* Brings back the key of the plan's client, if the kit has one. */
enum err setup_kit_client_key(const struct setup_plan *p) MUST_USE;
enum err setup_kit_find_twins(struct setup_plan *p, const char *keyring) MUST_USE;
/* Visits the kit's gateways in the order of their names. */
typedef enum err (*setup_kept_cb)(void *arg, const char *name, const struct gateway_config *c);
enum err setup_kit_each(const char *kit, setup_kept_cb visit, void *arg) MUST_USE;
enum err setup_kept_path(const struct setup_plan *p,
                         const char *gateway,
                         const char *file,
                         char out[PATH_MAX]) MUST_USE;
enum err setup_store(const char *live, const char *kept) MUST_USE; /* copies a file into the kit */
enum err setup_kit_save(const struct setup_plan *p, const struct gateway_config *c) MUST_USE;
/* Copies the kit's configuration to `path`. */
enum err setup_kit_config(const struct setup_plan *p, const char *path) MUST_USE;
/* Puts back the settings for KMIP applications, adds them to `c`, and puts back what `c` names. */
enum err setup_kit_restore(const struct setup_plan *p, struct gateway_config *c) MUST_USE;

#endif
