/* SPDX-License-Identifier: Apache-2.0 */
/* The gateway's side of `ringkeep app ... --kmip` (gateway/api/app_request.h). It needs the
 * gateway's files, but no running gateway, and never sees an application's private key. */
#ifndef RINGKEEP_GATEWAY_KMIP_APPLICATION_H
#define RINGKEEP_GATEWAY_KMIP_APPLICATION_H

#include "gateway/gateway.h"

/* Logs why an application would refuse the gateway's certificate. */
typedef void (*kmip_review_cb)(const char *config_path, const struct gateway_config *c);

/* Request: `command` (add, replace, rotate, end-old, list, show or remove), `name` and `dry_run`.
 * The first three also take the new `certificate` and its `issuer`, the certificate `held` in the
 * application's `directory`, `adopt_keys`, the options in `settings`, and the `owned` of a dry run.
 * Reply: the command's JSON answer, `warnings`, the counts `owned`, and the application's
 * certificates in `files`. */
enum err kmip_application_command(struct gateway *g, kmip_review_cb review) MUST_USE;

#endif
