/* SPDX-License-Identifier: Apache-2.0 */
/* A remote-signing service that keeps one P-256 key per user in SQLite, as a blob that opens only
 * with that user's password. The keyring stores no key, and needs policy 3 (private_masking).
 *
 *   cc -o remote_signing remote_signing.c $(pkg-config --cflags --libs ringkeep sqlite3)
 *   ./remote_signing KEYRING PIN_FILE DATABASE
 *
 * It answers each line of standard input with "ok [HEX]" or "error TEXT". Run it behind a front end
 * that provides TLS and limits each user's attempts.
 *
 *   enroll USER PASSWORD        creates the user's key, and returns its CKA_EC_POINT
 *   sign USER PASSWORD DIGEST   signs a SHA-256 digest, given in hex, and returns r and s
 *   renew USER PASSWORD         seals the key again, between the start and end of a rollover */
#include <ringkeep_blobs.h>
#include <sqlite3.h>

#include "common.h"

#define CKA_EC_POINT 0x0181u

struct service {
    struct ringkeep_client *client;
    unsigned char keyring[16];
    sqlite3 *db;
};

struct request {
    const char *user;
    struct ringkeep_password password;
    unsigned char key[4096], result[128]; /* key: a session object, valid for this login */
    size_t key_size, result_size;
};

/* Functions below return NULL or the reason for a failure. */
static const char *reason(int error)
{
    return error == RINGKEEP_OK ? NULL : ringkeep_error_text(error);
}

static bool keep_key(void *arg, const struct ringkeep_object *object)
{
    struct request *r = arg;
    const uint8_t *point = NULL;
    size_t size = 0;
    if (object->blob_size > 0 && object->blob_size <= sizeof r->key) {
        memcpy(r->key, object->blob, object->blob_size);
        r->key_size = object->blob_size;
    } else if (ringkeep_get(object, CKA_EC_POINT, &point, &size) == RINGKEEP_OK &&
               size <= sizeof r->result) {
        memcpy(r->result, point, size);
        r->result_size = size;
    }
    return true;
}

static const char *store(struct service *s, const struct request *r, const char *sql)
{
    const struct ringkeep_key key = { .blob = r->key, .blob_size = r->key_size };
    const struct ringkeep_extraction with = { &key, 1, &r->password, 1, 1 };
    unsigned char blob[4096];
    size_t size = sizeof blob;
    sqlite3_stmt *statement = NULL;
    const int error = ringkeep_extract(s->client, s->keyring, &with, blob, &size);
    if (error != RINGKEEP_OK) {
        return reason(error);
    }
    int code = sqlite3_prepare_v2(s->db, sql, -1, &statement, NULL);
    if (code == SQLITE_OK) {
        sqlite3_bind_text(statement, 1, r->user, -1, SQLITE_STATIC);
        sqlite3_bind_blob(statement, 2, blob, (int)size, SQLITE_STATIC);
        code = sqlite3_step(statement);
    }
    sqlite3_finalize(statement);
    if (code == SQLITE_CONSTRAINT) {
        return "the user is already enrolled";
    }
    return code == SQLITE_DONE ? NULL : sqlite3_errstr(code);
}

static const char *load(struct service *s, struct request *r)
{
    sqlite3_stmt *statement = NULL;
    int code =
        sqlite3_prepare_v2(s->db, "SELECT blob FROM keys WHERE user = ?1", -1, &statement, NULL);
    if (code == SQLITE_OK) {
        sqlite3_bind_text(statement, 1, r->user, -1, SQLITE_STATIC);
        code = sqlite3_step(statement);
    }
    const char *failure = code == SQLITE_DONE ? "no such user" : sqlite3_errstr(code);
    if (code == SQLITE_ROW) {
        const void *blob = sqlite3_column_blob(statement, 0);
        const struct ringkeep_insertion with = { blob, (size_t)sqlite3_column_bytes(statement, 0),
                                                 &r->password, 1, RINGKEEP_SESSION_KEY };
        failure = reason(ringkeep_insert(s->client, s->keyring, &with, keep_key, r));
    }
    sqlite3_finalize(statement);
    return failure;
}

static const char *sign(struct service *s, struct request *r, const char *hex)
{
    unsigned char digest[32];
    if (strlen(hex) != 64 || strspn(hex, "0123456789abcdefABCDEF") != 64) {
        return "the digest must have 64 hex digits";
    }
    for (size_t i = 0; i < sizeof digest; i++) {
        const char pair[] = { hex[2 * i], hex[2 * i + 1], 0 };
        digest[i] = (unsigned char)strtoul(pair, NULL, 16);
    }
    /* A blob without a password could be used directly as .key, without this insertion request. */
    const char *failure = load(s, r);
    if (failure != NULL) {
        return failure;
    }
    const struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                      .key = { .blob = r->key, .blob_size = r->key_size },
                                      .mechanism = CKM_ECDSA,
                                      .data = digest,
                                      .data_size = sizeof digest };
    r->result_size = sizeof r->result;
    return reason(ringkeep_operate_with(s->client, s->keyring, &use, r->result, &r->result_size));
}

static const char *serve(struct service *s, char *line, struct request *r)
{
    const char *word[5] = { "", "", "", "", "" };
    size_t count = 0;
    for (char *w = strtok(line, " \r\n"); w != NULL && count < 5; w = strtok(NULL, " \r\n")) {
        word[count++] = w;
    }
    r->user = word[1];
    r->password = (struct ringkeep_password){ word[2], strlen(word[2]) };
    if (count == 3 && strcmp(word[0], "enroll") == 0) {
        make_key(s->client, s->keyring, false, keep_key, r);
        return store(s, r, "INSERT INTO keys VALUES (?1, ?2)");
    }
    if (count == 3 && strcmp(word[0], "renew") == 0) {
        const char *failure = load(s, r);
        return failure != NULL ? failure : store(s, r, "UPDATE keys SET blob = ?2 WHERE user = ?1");
    }
    return count == 4 && strcmp(word[0], "sign") == 0
               ? sign(s, r, word[3])
               : "use: enroll USER PASSWORD, sign USER PASSWORD DIGEST, or renew USER PASSWORD";
}

int main(int argc, char **argv)
{
    struct service s = { 0 };
    char line[1024];
    if (argc != 4) {
        fprintf(stderr, "usage: %s KEYRING PIN_FILE DATABASE\n", argv[0]);
        return 2;
    }
    if (sqlite3_open(argv[3], &s.db) != SQLITE_OK ||
        sqlite3_busy_timeout(s.db, 5000) != SQLITE_OK ||
        sqlite3_exec(s.db,
                     "CREATE TABLE IF NOT EXISTS keys (user TEXT PRIMARY KEY, blob BLOB NOT NULL)",
                     NULL, NULL, NULL) != SQLITE_OK) {
        fprintf(stderr, "%s: %s\n", argv[3], sqlite3_errmsg(s.db));
        return 1;
    }
    s.client = begin(argc, argv, s.keyring);
    while (fgets(line, sizeof line, stdin) != NULL) {
        struct request r = { 0 };
        if (strchr(line, '\n') == NULL && !feof(stdin)) {
            printf("error the line is too long\n");
            break;
        }
        const char *failure = serve(&s, line, &r);
        printf("%s %s", failure == NULL ? "ok" : "error", failure == NULL ? "" : failure);
        for (size_t i = 0; failure == NULL && i < r.result_size; i++) {
            printf("%02x", r.result[i]);
        }
        printf("\n");
        fflush(stdout);
    }
    ringkeep_close(s.client);
    sqlite3_close(s.db);
    return 0;
}
