/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the key commands: opens a keyring and logs in, finds objects by label or id, and prints
 * them. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_MATCH_H
#define RINGKEEP_CLIENT_CLI_KEY_MATCH_H

#include <jansson.h>

#include "client/ringkeep.h"
#include "client/cli/internal.h"
#include "client/cli/key/type.h"
#include "client/cli/key/uses.h"

/* Opens, finds the keyring of the first argument, logs in. */
enum err key_use_keyring(struct cli *s, struct ringkeep_client **c, uint8_t id[ID_SIZE]) MUST_USE;

/* -- one object by name ----------------------------------------------------------------- */
#define KEY_MATCHES 16u

struct key_match {
    const char *name;  /* object id or CKA_ID in hex, or label */
    uint64_t class[2]; /* wanted; UINT64_MAX: any */
    bool unlisted;     /* an object id will do even if no search shows the object to this login */
    uint8_t found[KEY_MATCHES][ID_SIZE];
    size_t count;
    struct buf attributes; /* of the last one */
    enum err error;        /* they could not be kept */
    json_t *rows;          /* NULL, or an array for all of them, as `key list --json` shows them */
    bool or_public;        /* if nothing else matches, a public key will do */
    /* For named keys (version.h): */
    bool produces;    /* it signs or encrypts, so the minimum encryption version applies */
    bool any_version; /* the name did not select a version */
    struct ringkeep_named *named;
    struct ringkeep_named_version version; /* a number set beforehand replaces the latest */
};
void key_match_drop(struct key_match *m);
#define KEY_MATCH_SCOPED __attribute__((cleanup(key_match_drop))) struct key_match
/* Reports ERR_NOTFOUND. */
enum err key_match_none(struct cli *s, const char *name) MUST_USE;
/* Resolves the key in m->name, or else in the command's second argument. An object id matches only
 * that object; any other name matches by CKA_ID or label. Reports ERR_NOTFOUND. */
enum err key_match_find(struct cli *s,
                        struct ringkeep_client *c,
                        const uint8_t id[ID_SIZE],
                        struct key_match *m) MUST_USE;
/* The same for a command that takes one object, m->found[0]. ERR_USAGE lists the candidates. */
enum err key_match_one(struct cli *s,
                       struct ringkeep_client *c,
                       const uint8_t id[ID_SIZE],
                       struct key_match *m) MUST_USE;
/* The same for one key with its public key and certificates. Requires m->rows. `done` completes
 * "nothing was" in the message of ERR_USAGE. */
enum err key_match_whole(struct cli *s,
                         struct ringkeep_client *c,
                         const uint8_t id[ID_SIZE],
                         struct key_match *m,
                         const char *done) MUST_USE;
/* A row as "private key 4d1f.. 'web'", and all rows with commas between them. */
#define KEY_NAMES 1024u
int key_match_name(const json_t *row, char *out, size_t size);
const char *key_match_names(const json_t *rows, char out[KEY_NAMES]);

/* The number of --mechanism (sign.c), and a key's public part as PEM (import.c). */
enum err key_mechanism_option(struct cli *s, uint64_t *out) MUST_USE;
enum err key_public_pem(struct bytes list, struct buf *out) MUST_USE;

/* -- objects shown ------------------------------------------------------------------------ */
struct key_listing {
    struct cli *s;
    json_t *rows;                /* --json */
    const struct key_uses *uses; /* NULL: not shown */
    bool streams;                /* --json: rows are printed as they come once there are many */
    enum {
        KEY_LAYOUT_UNKNOWN,
        KEY_LAYOUT_PIPE,
        KEY_LAYOUT_TERMINAL
    } layout; /* set by the first row */
};
/* ringkeep_object_cb */
bool key_listing_object(void *arg, const struct ringkeep_object *o);
/* Takes a JSON row. False: the output has failed. */
bool key_listing_add(struct key_listing *l, json_t *row);
/* Sets a row's type and bits. */
void key_listing_type(json_t *row, struct key_type type);
const char *key_class_name(uint64_t class);
void key_listing_end(struct key_listing *l, bool good);

#endif
