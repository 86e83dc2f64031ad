/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the key commands: opens a keyring and logs in, finds objects by label or id, and prints
 * them.
 *
 * The commands in this directory are clients of libringkeep, which has the rules for named keys. A
 * command logs in here, and resolves its argument to objects, to one version (version.c) or to an
 * entire key (selection.c). Before a destruction or restriction, signs.c looks for signs of a
 * mistake. Afterward show.c or object_table.c prints the result, and reach.c and unreached.c name
 * the keyrings and copies that the change has missed. */
#ifndef RINGKEEP_CLI_KEY_MATCH_H
#define RINGKEEP_CLI_KEY_MATCH_H

#include <jansson.h>

#include "cli/key/object_table.h"
#include "client/include/ringkeep.h"
#include "cli/internal.h"
#include "cli/key/type.h"
#include "cli/key/uses.h"
#include "client/entry/entry.h"

/* Opens a client, finds the keyring that the first argument names, and logs in. */
enum err key_use_keyring(struct cli *s, struct ringkeep_client **c, uint8_t id[ID_SIZE]) MUST_USE;

/* -- one object by name ----------------------------------------------------------------- */
#define KEY_MATCHES 16u

struct key_match {
    const char *name;  /* object id or CKA_ID in hex, or label */
    uint64_t class[2]; /* accepted classes; UINT64_MAX accepts any */
    bool unlisted;     /* accept an object id even if this login's searches cannot see it */
    uint8_t found[KEY_MATCHES][ID_SIZE];
    size_t count;
    struct buf attributes; /* attributes of the last match */
    enum err error;        /* failure to copy the attributes */
    json_t *rows;          /* optional array that receives each match as a `key list --json` row */
    bool or_public;        /* accept a public key if nothing else matches */
    bool or_certificate;   /* likewise for a certificate */
    bool or_kmip_name;     /* likewise for the object that has this name in KMIP */
    bool follows_kmip;     /* the command itself attends to another key with this name in KMIP */
    /* For named keys (version.h): */
    bool produces;    /* the command signs or encrypts, so min_encryption_version applies */
    bool attempts;    /* the command uses the key, so a retired version records the refusal */
    bool any_version; /* the name did not select a version */
    struct ringkeep_named *named;
    struct ringkeep_named_version version; /* preset its number to override the latest */
};
void key_match_drop(struct key_match *m);
#define KEY_MATCH_SCOPED __attribute__((cleanup(key_match_drop))) struct key_match
/* Reports that no object has this name, and returns ERR_NOTFOUND. */
enum err key_match_none(struct cli *s, const char *name) MUST_USE;
/* Resolves the name to one object, m->found[0]. Reports ERR_USAGE if several match. */
enum err key_match_one(struct cli *s,
                       struct ringkeep_client *c,
                       const uint8_t id[ID_SIZE],
                       struct key_match *m) MUST_USE;
/* Resolves the name to one key with its public key and certificates. Requires m->rows. If several
 * keys match, reports ERR_USAGE with "nothing was" followed by `done`. */
enum err key_match_with_related(struct cli *s,
                                struct ringkeep_client *c,
                                const uint8_t id[ID_SIZE],
                                struct key_match *m,
                                const char *done) MUST_USE;
/* Format one row as "private key 4d1f.. 'web'", or all rows as a comma-separated list. */
#define KEY_NAMES 1024u
int key_match_name(const json_t *row, char *out, size_t size);
const char *key_match_names(const json_t *rows, char out[KEY_NAMES]);

/* Parses --hash (wrapping.c). Without that option, *out is unchanged. */
struct hash_row;
enum err key_hash_option(struct cli *s, const struct hash_row **out) MUST_USE;
/* Parse --mechanism (sign.c), and encode a key's public part as PEM (import.c). */
enum err key_mechanism_option(struct cli *s, uint64_t *out) MUST_USE;
enum err key_public_pem(struct bytes list, struct buf *out) MUST_USE;

/* -- printing objects -- */
struct key_listing {
    struct cli *s;
    json_t *rows;             /* -- rows for --json; NULL for text output -- */
    struct client_uses *uses; /* NULL to omit them */
    json_t *fields;           /* more fields for the JSON result, or NULL */
    bool streams;             /* -- print a long JSON listing as its rows arrive -- */
    enum {
        KEY_LAYOUT_UNKNOWN,
        KEY_LAYOUT_PIPE,
        KEY_LAYOUT_TERMINAL,
        KEY_LAYOUT_BRIEF
    } layout; /* set by the first row */
    struct object_table table;
};
/* Returns an empty listing. Its text is printed as the objects arrive. */
struct key_listing key_listing_begin(struct cli *s);
/* A ringkeep_object_cb that adds the object to the key_listing in `arg`. */
bool key_listing_object(void *arg, const struct ringkeep_object *o);
/* Adds a JSON row and takes ownership of it. Returns false if writing the output failed. */
bool key_listing_add(struct key_listing *l, json_t *row);
/* Sets a row's type, bits and type_title. The arguments are those of key_type_title. */
void key_listing_type(json_t *row, struct key_type type, const char *named, bool derived);
const char *key_class_name(uint64_t class);
/* Prints the rows that a terminal has not shown yet. key_listing_end includes this. */
void key_listing_flush(struct key_listing *l);
void key_listing_end(struct key_listing *l, bool succeeded);
/* Returns a store that adds new objects to the listing, and writes its notes to standard error. */
struct entry_store key_entry_store(struct cli *s,
                                   struct ringkeep_client *c,
                                   const uint8_t id[ID_SIZE],
                                   struct key_listing *l);

#endif
