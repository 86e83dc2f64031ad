/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts and decrypts messages of 64 MiB with AES-256-GCM, one blocking call each, and prints the
 * "bench" line of bench/stream.sh. In each round, the same bytes also cross one TLS connection on
 * loopback in one direction, with plain libssl between two threads. Rates are those of the median
 * round. OpenSSL checks every result, outside the measured time. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <p11-kit/pkcs11.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/crypt/scoped.h"
#include "bench/bench.h"
#include "proto/key/template.h"

#define MIB 64u
#define SIZE ((size_t)MIB << 20)
#define IV 12u
#define ROUNDS_MIN 3u
#define ROUNDS_MAX 256u

enum { CONFIG = 1, KEYRING, PIN_FILE, SECONDS, DAEMONS, CORES, ARGUMENTS };
enum { LOOPBACK, CALLER_IV, CORE_IV, DECRYPTION, KINDS };

static struct {
    struct ringkeep_client *client;
    uint8_t keyring[ID_SIZE], key_id[ID_SIZE], key[CRYPT_KEY];
    uint8_t plain[SIZE], sealed[SIZE + CRYPT_TAG + IV], back[SIZE];
    SSL *sender, *receiver;
    struct bench_pids pids;
    struct bench_cpu cpu; /* CPU time of the CALLER_IV encryptions */
    double us[KINDS][ROUNDS_MAX];
} b;

static void need(bool good, const char *what)
{
    if (!good) {
        bench_fail("%s failed", what);
    }
}

static void check_back(const char *what)
{
    need(memcmp(b.back, b.plain, SIZE) == 0, what);
    memset(b.back, 0, SIZE);
}

/* -- the baseline -- */

static SSL *tls_on(int fd)
{
    const int on = 1;
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    SSL *ssl = ctx == NULL ? NULL : SSL_new(ctx);
    SSL_CTX_free(ctx);
    need(ssl != NULL && SSL_set_ciphersuites(ssl, "TLS_AES_256_GCM_SHA384") == 1 &&
             SSL_set_fd(ssl, fd) == 1 &&
             setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0,
         "setting up TLS");
    SSL_set_read_ahead(ssl, 1);
    return ssl;
}

static void connect_loopback(void)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t size = sizeof at;
    const int listener = socket(AF_INET, SOCK_STREAM, 0), fd = socket(AF_INET, SOCK_STREAM, 0);
    need(bind(listener, (void *)&at, size) == 0 && listen(listener, 1) == 0 &&
             getsockname(listener, (void *)&at, &size) == 0 && connect(fd, (void *)&at, size) == 0,
         "connecting on loopback");
    b.sender = tls_on(fd);
    b.receiver = tls_on(accept(listener, NULL, NULL));
    (void)close(listener);
    PKEY_SCOPED *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    CERT_SCOPED *cert = X509_new();
    need(key != NULL && cert != NULL && X509_set_pubkey(cert, key) == 1 &&
             X509_gmtime_adj(X509_getm_notBefore(cert), 0) != NULL &&
             X509_gmtime_adj(X509_getm_notAfter(cert), 0) != NULL &&
             X509_sign(cert, key, NULL) > 0 &&
             SSL_use_cert_and_key(b.receiver, cert, key, NULL, 1) == 1,
         "making a certificate");
    SSL_set_connect_state(b.sender);
    SSL_set_accept_state(b.receiver);
}

static void *receive(void *arg)
{
    for (size_t at = 0, got = 0; at < SIZE; at += got) {
        need(SSL_read_ex(b.receiver, b.back + at, SIZE - at, &got) == 1, "reading from loopback");
    }
    return arg;
}

static double transfer_us(void)
{
    pthread_t thread;
    const double from = bench_now_us();
    need(pthread_create(&thread, NULL, receive, NULL) == 0 &&
             SSL_write(b.sender, b.plain, (int)SIZE) == (int)SIZE &&
             pthread_join(thread, NULL) == 0,
         "writing to loopback");
    return bench_now_us() - from;
}

/* -- the cluster -- */

static bool take_key(void *arg, const struct ringkeep_object *o)
{
    memcpy(arg, o->object_id, ID_SIZE);
    return true;
}

static void import_key(void)
{
    BUF_SCOPED list = { 0 };
    bench_must(crypt_random(b.key, sizeof b.key), "a key");
    bench_must(template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY), "a template");
    bench_must(template_put_u64(&list, CKA_KEY_TYPE, CKK_AES), "a template");
    bench_must(template_put_bool(&list, CKA_TOKEN, true), "a template");
    bench_must(ringkeep_import(b.client, b.keyring, list.data, list.size, b.key, sizeof b.key, true,
                               take_key, b.key_id),
               "importing the key");
}

static double operate_us(enum ringkeep_operation operation, const uint8_t *iv)
{
    const bool encrypts = operation == RINGKEEP_ENCRYPT;
    const struct ringkeep_key key = { .object_id = b.key_id };
    struct ringkeep_data p = { 0 };
    size_t size = encrypts ? sizeof b.sealed : SIZE;
    bench_must(ringkeep_parameter_gcm(&p, iv, iv == NULL ? 0 : IV, NULL, 0, 128), "a parameter");
    const double from = bench_now_us();
    bench_must(ringkeep_operate(b.client, b.keyring, operation, &key, CKM_AES_GCM, p.data, p.size,
                                encrypts ? b.plain : b.sealed, encrypts ? SIZE : sizeof b.sealed,
                                NULL, 0, encrypts ? b.sealed : b.back, &size),
               "the stream");
    ringkeep_data_free(&p);
    return bench_now_us() - from;
}

static void check_sealed(const uint8_t *iv)
{
    bench_must(
        gcm_unseal(b.key, iv, bytes_of(NULL, 0), bytes_of(b.sealed, SIZE), b.sealed + SIZE, b.back),
        "checking the tag");
    check_back("checking the ciphertext");
}

static void run_round(unsigned i)
{
    struct bench_cpu before, after;
    uint8_t iv[IV];
    bench_must(crypt_random(iv, sizeof iv), "an IV");
    b.us[LOOPBACK][i] = transfer_us();
    check_back("checking the transfer");
    bench_cpu_read(&b.pids, &before);
    b.us[CALLER_IV][i] = operate_us(RINGKEEP_ENCRYPT, iv);
    bench_cpu_read(&b.pids, &after);
    b.cpu.client_us += after.client_us - before.client_us;
    b.cpu.daemon_us += after.daemon_us - before.daemon_us;
    b.cpu.core_us += after.core_us - before.core_us;
    check_sealed(iv);
    b.us[CORE_IV][i] = operate_us(RINGKEEP_ENCRYPT, NULL);
    check_sealed(b.sealed + SIZE + CRYPT_TAG);
    b.us[DECRYPTION][i] = operate_us(RINGKEEP_DECRYPT, NULL);
    check_back("checking the plaintext");
}

static int compare(const void *x, const void *y)
{
    return (*(const double *)x > *(const double *)y) - (*(const double *)x < *(const double *)y);
}

static void report(unsigned rounds)
{
    double rate[KINDS];
    const double ops = (double)rounds * MIB;
    for (unsigned k = 0; k < KINDS; k++) {
        qsort(b.us[k], rounds, sizeof b.us[k][0], compare);
        rate[k] = MIB * 1e6 / b.us[k][rounds / 2];
    }
    printf("bench aes_gcm_stream ratio=%.3f ops=%.0f p50_us=%.0f p99_us=%.0f errors=0 "
           "cpu_client_us=%.0f cpu_daemon_us=%.0f cpu_core_us=%.0f core_iv_ratio=%.3f "
           "decrypt_ratio=%.3f base=%.0f\n",
           rate[CALLER_IV] / rate[LOOPBACK], rate[CALLER_IV], b.us[CALLER_IV][rounds / 2],
           b.us[CALLER_IV][rounds * 99 / 100], b.cpu.client_us / ops, b.cpu.daemon_us / ops,
           b.cpu.core_us / ops, rate[CORE_IV] / rate[LOOPBACK], rate[DECRYPTION] / rate[LOOPBACK],
           rate[LOOPBACK]);
}

int main(int argc, char **argv)
{
    const char *text = "usage: CONF KEYRING PIN_FILE SECONDS DAEMON_PIDS CORE_PIDS";
    unsigned rounds = 0;
    if (argc != ARGUMENTS || ringkeep_open(argv[CONFIG], &b.client, &text) != RINGKEEP_OK) {
        bench_fail("%s", text);
    }
    bench_pids_read(argv[DAEMONS], b.pids.daemon, &b.pids.daemons);
    bench_pids_read(argv[CORES], b.pids.core, &b.pids.cores);
    bench_log_in(b.client, argv[KEYRING], argv[PIN_FILE], b.keyring);
    import_key();
    connect_loopback();
    for (size_t at = 0; at < SIZE; at += sizeof(uint64_t)) {
        put_u64(b.plain + at, at);
    }
    run_round(0); /* warm-up, for handshakes and page faults */
    b.cpu = (struct bench_cpu){ 0 };
    const double until_us = bench_now_us() + strtod(argv[SECONDS], NULL) * 1e6;
    while (rounds < ROUNDS_MIN || (rounds < ROUNDS_MAX && bench_now_us() < until_us)) {
        run_round(rounds++);
    }
    report(rounds);
    bench_must(ringkeep_destroy(b.client, b.keyring, b.key_id), "destroying the key");
    ringkeep_close(b.client);
    return 0;
}
