/* SPDX-License-Identifier: Apache-2.0 */
/* Saves and restores the thread's OpenSSL error queue, which belongs to the application. libssl
 * clears the queue at each step and treats any entry as its own failure, so the entire queue is set
 * aside, including its marks. OpenSSL 3.0 has only a deprecated call for this; 3.2 has a
 * replacement. */
#define OPENSSL_API_COMPAT 10101
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include "base/crypt/ossl.h"

#include <stdlib.h>
#include <string.h>

#include <openssl/err.h>

#include "base/crypt/gate.h"

void *crypt_ossl_mark(void)
{
    crypt_gate_enter();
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

static void restore_queue(void **mark)
{
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
    ERR_STATE *queue = NULL;
    if (*mark != NULL) {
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
    memcpy(queue, *mark, sizeof(*queue));
    free(*mark);
}

void crypt_ossl_unmark(void **mark)
{
    restore_queue(mark);
    crypt_gate_leave();
}
