/* SPDX-License-Identifier: Apache-2.0 */
/* Saves and restores the thread's OpenSSL error queue, which belongs to the application. libssl
 * clears the queue at each step and treats any entry as its own failure, so the entire queue is set
 * aside, including its marks. Before OpenSSL 3.2, only a deprecated call can do this. */
#define OPENSSL_API_COMPAT 10101
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include "base/crypt/ossl.h"

#include <stdlib.h>
#include <string.h>

#include <openssl/err.h>

#include "base/crypt/gate.h"

#if OPENSSL_VERSION_PREREQ(3, 2)

/* OSSL_ERR_STATE_restore drops marks, so the queue is saved in segments that end at its marks. */
struct segment {
    struct segment *newer;
    ERR_STATE *errors;
    unsigned marks;
};

static void *save_queue(void)
{
    struct segment *oldest = NULL;
    while (ERR_peek_error() != 0) {
        struct segment *segment = malloc(sizeof(*segment));
        ERR_STATE *errors = OSSL_ERR_STATE_new();
        if (segment == NULL || errors == NULL) { /* the application's older errors are lost */
            free(segment);
            OSSL_ERR_STATE_free(errors);
            break;
        }
        *segment = (struct segment){ .newer = oldest, .errors = errors };
        while (ERR_count_to_mark() == 0 && ERR_clear_last_mark() == 1) {
            segment->marks++;
        }
        OSSL_ERR_STATE_save_to_mark(errors);
        oldest = segment;
    }
    return oldest;
}

static void restore_queue(void *saved)
{
    while (saved != NULL) {
        struct segment *segment = saved;
        OSSL_ERR_STATE_restore(segment->errors);
        for (unsigned i = 0; i < segment->marks; i++) {
            (void)ERR_set_mark();
        }
        saved = segment->newer;
        OSSL_ERR_STATE_free(segment->errors);
        free(segment);
    }
}

#else

static void *save_queue(void)
{
    ERR_STATE *queue = NULL;
    if (ERR_peek_error() != 0) {
        queue = ERR_get_state();
    }
    ERR_STATE *saved = NULL;
    if (queue != NULL) {
        saved = malloc(sizeof(*saved));
    }
    if (saved != NULL) { /* if out of memory, the application's errors are lost */
        *saved = *queue;
        memset(queue, 0, sizeof(*queue));
    }
    return saved;
}

static void restore_queue(void *saved)
{
    ERR_STATE *queue = NULL;
    if (saved != NULL) {
        queue = ERR_get_state();
    }
    if (queue == NULL) {
        return;
    }
    for (size_t i = 0; i < ERR_NUM_ERRORS; i++) { /* free the buffers that ERR_clear_error keeps */
        if ((queue->err_data_flags[i] & ERR_TXT_MALLOCED) != 0) {
            OPENSSL_free(queue->err_data[i]);
        }
    }
    memcpy(queue, saved, sizeof(*queue));
    free(saved);
}

#endif

void *crypt_ossl_mark(void)
{
    crypt_gate_enter();
    return save_queue();
}

void crypt_ossl_unmark(void **mark)
{
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
    restore_queue(*mark);
    crypt_gate_leave();
}
