/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of the `app` commands with --kmip share. `reply` is the gateway's
 * (gateway/kmip/application.h). */
#ifndef RINGKEEP_CLI_APP_KMIP_H
#define RINGKEEP_CLI_APP_KMIP_H

#include "cli/app/app.h"

/* -- kmip_files.c: add, replace and rotate. The caller frees *reply, even on error. -- */
enum err app_kmip_register(struct cli *s, json_t *request, json_t **reply) MUST_USE;

/* -- kmip_lines.c -- */
/* Tells whether the program fetches its keys, or refuses if its name does not imply that. */
enum err app_kmip_lines_fetches(struct cli *s, const json_t *reply, bool *out) MUST_USE;
/* Refuses an unknown program, and one that could not work with these files or rights. */
enum err app_kmip_lines_check(struct cli *s, const json_t *reply, const char *directory) MUST_USE;
/* Adds the program's settings to the reply as "lines", all in the program's syntax. If that has no
 * comments, the remarks about them are in "notes". */
enum err app_kmip_lines_add(json_t *reply, const char *directory) MUST_USE;

#endif
