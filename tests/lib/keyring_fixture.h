/* SPDX-License-Identifier: Apache-2.0 */
/* A store in its own directory under /tmp, to which commands are applied one at a time. A local
 * failure ends the test program. */
#ifndef RINGKEEP_TESTS_LIB_KEYRING_FIXTURE_H
#define RINGKEEP_TESTS_LIB_KEYRING_FIXTURE_H

#include "keyring/apply/apply.h"
#include "keyring/store/query.h"
#include "tests/lib/command_samples.h"

struct keyring_fixture {
    char dir[64];
    struct store_test options;
    struct store *store;
    struct store_txn *txn; /* open between fixture_apply and fixture_commit */
    struct sample sample;
    struct buf command; /* output of the builders: sample_x(&f->command, &f->sample, ..) */
    uint64_t index;     /* index of the last applied command */
    struct outcome last;
    bool skipped;
};
#define FIXTURE_SCOPED __attribute__((cleanup(fixture_close))) struct keyring_fixture

/* Opens an empty store with a 64 MiB map and no sync. A `window` of 0 selects the default. */
void fixture_open(struct keyring_fixture *f, uint64_t window);
/* Like fixture_open, and adds members 1 to 3 at log indexes 1 to 3. */
void fixture_cluster(struct keyring_fixture *f, uint64_t window);
/* Like fixture_cluster, and adds the active keyring 1 "one", assigned to client 1 "web". */
void fixture_keyring(struct keyring_fixture *f, uint64_t window);
void fixture_close(struct keyring_fixture *f); /* removes the directory */
/* Closes and reopens the store, discarding any open transaction. */
void fixture_reopen(struct keyring_fixture *f);

/* Applies f->command at the next index and returns the outcome's error. */
enum err fixture_apply(struct keyring_fixture *f);
/* Applies f->command at this index. An index that was already applied sets f->skipped. */
enum err fixture_apply_at(struct keyring_fixture *f, uint64_t index);
/* Returns the result of apply_command itself, for testing local failures. */
enum err fixture_try(struct keyring_fixture *f, uint64_t index);
void fixture_commit(struct keyring_fixture *f);
/* These commit, then compute the digest or run the full scan. */
void fixture_digest(struct keyring_fixture *f, uint8_t out[DIGEST_SIZE]);
enum err fixture_check(struct keyring_fixture *f, char *text, size_t size);
/* Commits, then opens a view, which the caller must close. */
struct store_view *fixture_view(struct keyring_fixture *f);

/* Removes a directory recursively; only below /tmp/. */
void fixture_remove(const char *dir);

#endif
