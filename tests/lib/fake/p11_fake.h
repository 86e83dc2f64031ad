/* SPDX-License-Identifier: Apache-2.0 */
/* The PKCS#11 module over a one-member fake cluster: initialized, with its one slot found and one
 * session logged in. */
#ifndef RINGKEEP_TESTS_LIB_FAKE_P11_FAKE_H
#define RINGKEEP_TESTS_LIB_FAKE_P11_FAKE_H

#include "client/pkcs11/p11.h"
#include "tests/lib/fake/fake_cluster.h"

struct p11_fake {
    struct fake_cluster cluster;
    CK_FUNCTION_LIST_PTR f;
    CK_SLOT_ID slot;
    CK_SESSION_HANDLE session;
    struct buf list; /* attributes of every object */
};

/* Opens the fixture with `count` private objects, whose handles and first id bytes count from 1.
 * All have `attributes` or, if that is empty, those of an EC signing key. */
void p11_fake_open(struct p11_fake *p, struct bytes attributes, unsigned count);
void p11_fake_close(struct p11_fake *p);
/* After C_Initialize: finds the slot, opens the session and logs it in. */
CK_RV p11_fake_connect(struct p11_fake *p);
CK_RV p11_fake_login(const struct p11_fake *p, CK_SESSION_HANDLE session);

#endif
