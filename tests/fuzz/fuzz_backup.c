/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes backup files and hand-typed shares. Whatever a parser accepts must encode back to the same
 * bytes, and a file reported as complete must have a valid signature. */
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/backup/backup.h"
#include "proto/backup/share.h"
#include "proto/backup/migration.h"
#include "sks/migration.h"
#include "sks/recovery.h"
#include "tests/fuzz/fuzz.h"

static const uint8_t key[CRYPT_KEY] = "a key of 32 bytes for everything";

/* -- individual structures -- */

static void try_head(struct bytes in)
{
    struct backup_head h;
    uint8_t back[BACKUP_HEAD];
    if (backup_head_parse(in, &h) == ERR_OK) {
        backup_head_write(&h, back);
        fuzz_must(memcmp(back, in.data, sizeof back) == 0, "a head has one encoding");
    }
}

static void try_share_manifest(struct bytes in)
{
    struct backup_share_manifest s;
    uint8_t back[LIMIT_BACKUP_SHARE_MANIFEST];
    if (backup_share_manifest_parse(in, &s) == ERR_OK) {
        const size_t size = backup_share_manifest_write(&s, back);
        fuzz_must(s.needed >= 1 && s.needed <= s.count && s.count <= LIMIT_SHARES,
                  "a sheet can be met");
        fuzz_must(size == in.size && memcmp(back, in.data, size) == 0, "a sheet has one encoding");
    }
}

static void try_share(struct bytes in)
{
    char text[2048], words[BACKUP_SHARE_TEXT];
    struct backup_share s, again;
    const size_t size = in.size < sizeof text ? in.size : sizeof text - 1;
    memcpy(text, in.data, size);
    text[size] = '\0';
    if (backup_share_read(text, &s) == ERR_OK) {
        backup_share_write(&s, words);
        fuzz_must(backup_share_read(words, &again) == ERR_OK &&
                      memcmp(s.y, again.y, sizeof s.y) == 0 && s.x == again.x,
                  "a share is read as it was written");
    }
}

static void try_box(struct bytes in)
{
    struct recovery_box b;
    fuzz_must(recovery_box_open(in, (struct hybrid_private){ key, NULL }, bytes_of(key, sizeof key),
                                &b) != ERR_OK,
              "nobody sealed this box");
}

static const uint8_t requester_key[32] = { 7 }; /* private key of the importing core */

/* An accepted migration request must encode back to the same signed bytes. */
static void try_request(struct bytes in)
{
    struct migration_request q;
    uint8_t back[MIGRATION_REQUEST];
    if (migration_request_read(in, &q) == ERR_OK) {
        fuzz_must(migration_request_write(&q, requester_key, back) == ERR_OK, "it is written");
        fuzz_must(memcmp(back, in.data, MIGRATION_REQUEST_FIELDS) == 0,
                  "a request has one encoding");
    }
}

static void try_migration(struct bytes in)
{
    struct migration_box b;
    fuzz_must(migration_box_open(in, (struct hybrid_private){ key, NULL },
                                 bytes_of(key, sizeof key), &b) != ERR_OK,
              "nobody sealed this box");
}

/* -- a file ------------------------------------------------------------------------------------ */

static void try_file(struct bytes in)
{
    struct backup_reader *r = NULL;
    struct bytes chunk;
    const char *why = NULL;
    bool last = false;
    const int fd = memfd_create("backup", MFD_CLOEXEC);
    fuzz_must(fd >= 0 && write(fd, in.data, in.size) == (ssize_t)in.size &&
                  lseek(fd, 0, SEEK_SET) == 0,
              "a file");
    enum err e = backup_reader_open(fd, &r, &why);
    while (e == ERR_OK) {
        e = backup_reader_next(r, &chunk, &last, &why);
    }
    fuzz_must(e == ERR_NOTFOUND || why != NULL, "a refusal has a reason");
    fuzz_must(!last || backup_reader_next(r, &chunk, &last, &why) == e,
              "the trailer check repeats its result");
    if (e == ERR_NOTFOUND) {
        struct backup_end end;
        fuzz_must(backup_end_verify(backup_reader_head(r),
                                    bytes_of(in.data + in.size - BACKUP_END, BACKUP_END),
                                    &end) == ERR_OK,
                  "a whole file is signed");
    }
    backup_reader_close(r);
    (void)close(fd);
}

static void (*const attempts[])(struct bytes) = { try_file,     try_head, try_share_manifest,
                                                  try_share,    try_box,  try_request,
                                                  try_migration };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    fuzz_must(crypt_init() == ERR_OK, "OpenSSL starts");
    const unsigned which = fuzz_u8(&in);
    attempts[which % (sizeof attempts / sizeof attempts[0])](fuzz_rest(&in));
    return 0;
}

/* seeds */

#define BOX 40u
#define ROWS "rows"

/* Writes a small, complete and signed backup file, and returns its size. */
static size_t make_file(uint8_t *out)
{
    const struct backup_share_manifest share_manifest = {
        .needed = 1, .count = 2, .row = { { .holder = "alice" }, { .holder = "bob" } }
    };
    struct backup_head h = { .time = 1700000000, .index = 9, .label = "seed", .box_size = BOX };
    struct backup_end end = { .chunks = 1, .rows = 1 };
    uint8_t private[32] = { 1 }, signed_bytes[BACKUP_SIGNED], packed[LIMIT_BACKUP_SHARE_MANIFEST];
    const size_t size = backup_share_manifest_write(&share_manifest, packed);
    h.share_manifest_size = (uint32_t)size;
    fuzz_must(ed25519_public(private, h.id_pub) == ERR_OK, "a key");
    backup_head_write(&h, out);
    memcpy(out + BACKUP_HEAD, packed, size);
    size_t at = BACKUP_HEAD + size + BOX;
    memset(out + BACKUP_HEAD + size, 0xb0, BOX);
    fuzz_must(backup_chunk_seal(key, h.backup_id, 0, true, bytes_of_text(ROWS), out + at) == ERR_OK,
              "a piece");
    at += strlen(ROWS) + BACKUP_CHUNK_OVERHEAD;
    const struct bytes before = bytes_of(out, at);
    digest_sha256(&before, 1, end.hash);
    backup_end_write(&end, out + at);
    backup_signed_text(h.cluster_id, h.backup_id, out + at, signed_bytes);
    fuzz_must(ed25519_sign(private, bytes_of(signed_bytes, sizeof signed_bytes),
                           out + at + BACKUP_END_FIELDS) == ERR_OK,
              "a signature");
    return at + BACKUP_END;
}

void fuzz_seeds(void)
{
    static uint8_t file[4096];
    struct backup_share share = { .x = 1, .needed = 2, .tag = { 1, 2, 3, 4 } };
    char words[1 + BACKUP_SHARE_TEXT];
    fuzz_must(crypt_init() == ERR_OK, "OpenSSL starts");
    const size_t size = make_file(file + 1);
    fuzz_seed("file", bytes_of(file, 1 + size));
    file[0] = 1;
    fuzz_seed("head", bytes_of(file, 1 + BACKUP_HEAD));
    file[BACKUP_HEAD] = 2;
    fuzz_seed("sheet", bytes_of(file + BACKUP_HEAD, size - BACKUP_HEAD - BOX - BACKUP_END -
                                                        strlen(ROWS) - BACKUP_CHUNK_OVERHEAD + 1));
    words[0] = 3;
    backup_share_write(&share, words + 1);
    fuzz_seed("share", bytes_of(words, 1 + strlen(words + 1)));
    struct migration_request q = { .made = 1700000000, .until = 1700003600, .label = "there" };
    file[0] = 5;
    fuzz_must(ed25519_public(requester_key, q.id_pub) == ERR_OK &&
                  migration_request_write(&q, requester_key, file + 1) == ERR_OK,
              "a request");
    fuzz_seed("request", bytes_of(file, 1 + MIGRATION_REQUEST));
}
