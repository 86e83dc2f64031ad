/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the files of ringkeep-bench. No function locks. Times are microseconds of
 * the monotonic clock unless the name says otherwise. Any failure prints a message and exits,
 * because an incomplete measurement is useless. */
#ifndef RINGKEEP_BENCH_BENCH_H
#define RINGKEEP_BENCH_BENCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/include/ringkeep.h"

#define BENCH_KEYS_MAX 1000u
#define BENCH_DEPTH_MAX 1024u
#define BENCH_PIDS 64u

_Noreturn void bench_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* -- bench_login.c -- */

struct ringkeep_client;
void bench_must(int error, const char *what);
void bench_log_in(struct ringkeep_client *c,
                  const char *label,
                  const char *pin_file,
                  uint8_t id[16]);

/* -- bench_measure.c ------------------------------------------------------------- */
struct bench_cpu {
    double client_us, daemon_us, core_us; /* user and system, all threads */
};
struct bench_pids {
    int daemon[BENCH_PIDS], core[BENCH_PIDS];
    unsigned daemons, cores;
};
struct bench_figure {
    const char *name;
    double seconds;
    uint64_t ops, errors;
    uint32_t *latency; /* one per operation, up to a limit */
    size_t kept;
    double last_us, gap_us; /* time of the last good result; longest gap between two */
    char share[256];        /* requests answered per member: "m1:1000,m2:1010" */
    struct bench_cpu cpu;
};
double bench_now_us(void);
/* Parses a comma-separated list of process ids. */
void bench_pids_read(const char *text, int *out, unsigned *count);
void bench_cpu_read(const struct bench_pids *pids, struct bench_cpu *out);
/* Returns the anonymous resident memory of all these processes. */
long bench_memory_kib(const struct bench_pids *pids);
void bench_figure_begin(struct bench_figure *f, const char *name);
void bench_figure_note(struct bench_figure *f, double latency_us, bool good);
/* Prints one "figure" line. The calling script computes the ratio to the baseline. */
void bench_figure_print(struct bench_figure *f);
/* Repeatedly appends 4 KiB and calls fdatasync, then prints the rate. */
void bench_fdatasync(const char *dir, double seconds);

/* -- bench_work.c ------------------------------------------------------------------ */
struct bench_options {
    unsigned keys; /* keys in use, or 0 for the workload's own number */
    const char *conf, *keyring, *pin_file, *work;
    double seconds;
    unsigned depth, members;
    struct bench_pids pids;
};
void bench_work_run(const struct bench_options *o);

/* -- bench_verify.c: checking results with OpenSSL -- */
/* A public key, parsed from the attributes of a ringkeep_object. */
struct bench_public {
    uint8_t bytes[2048]; /* EC: the point, RSA: n and e, ML-DSA: the value */
    size_t size, n_size;
    bool rsa;
};
bool bench_public_read(const uint8_t *attributes, size_t size, struct bench_public *out);
bool bench_verify_ec(const struct bench_public *key,
                     const uint8_t digest[32],
                     const uint8_t *signature,
                     size_t size);
/* Verifies a PKCS#1 v1.5 signature with SHA-256. */
bool bench_verify_rsa(const struct bench_public *key,
                      const uint8_t *data,
                      size_t data_size,
                      const uint8_t *signature,
                      size_t size);
/* Verifies a signature over the unhashed message. `type` is OpenSSL's name, such as "ED25519". */
bool bench_verify_pure(const char *type,
                       const struct bench_public *key,
                       const uint8_t data[32],
                       const uint8_t *signature,
                       size_t size);
/* Encrypts with RSA-OAEP and SHA-256. *size gives the capacity and receives the result's size. */
bool bench_encrypt_oaep(const struct bench_public *key,
                        const uint8_t data[32],
                        uint8_t *out,
                        size_t *size);
/* Generates and keeps a P-256 key, and returns its public point. */
bool bench_ecdh_point(uint8_t point[65]);
/* Checks that `sealed` is `block` encrypted with AES-256 under the ECDH secret of `key` and the
 * kept key. */
bool bench_verify_ecdh(const struct bench_public *key,
                       const uint8_t block[16],
                       const uint8_t sealed[16]);
/* Checks that `sealed`, an AES-GCM ciphertext with a 16-byte tag, decrypts to `data`. */
bool bench_verify_gcm(const uint8_t key[32],
                      const uint8_t iv[12],
                      const uint8_t *data,
                      size_t size,
                      const uint8_t *sealed,
                      size_t sealed_size);

#endif
