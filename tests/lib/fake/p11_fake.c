/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/fake/p11_fake.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "client/link/internal.h"
#include "proto/key/template.h"

static void good(bool done)
{
    if (!done) {
        abort();
    }
}

static void describe_key(struct buf *list)
{
    static const uint8_t point[67] = { 4, 65, 4 };
    good(template_put_u64(list, CKA_CLASS, CKO_PRIVATE_KEY) == ERR_OK);
    good(template_put_u64(list, CKA_KEY_TYPE, CKK_EC) == ERR_OK);
    good(template_put_bool(list, CKA_SIGN, true) == ERR_OK);
    good(template_put(list, CKA_EC_POINT, bytes_of(point, sizeof(point))) == ERR_OK);
}

CK_RV p11_fake_login(const struct p11_fake *p, CK_SESSION_HANDLE session)
{
    const char *password = p->cluster.password;
    return p->f->C_Login(session, CKU_USER, (CK_BYTE *)(uintptr_t)password, strlen(password));
}

CK_RV p11_fake_connect(struct p11_fake *p)
{
    CK_ULONG slots = 1;
    CK_RV rv = p->f->C_GetSlotList(CK_TRUE, &p->slot, &slots);
    if (rv == CKR_OK) {
        rv = p->f->C_OpenSession(p->slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
                                 &p->session);
    }
    return rv == CKR_OK ? p11_fake_login(p, p->session) : rv;
}

void p11_fake_open(struct p11_fake *p, struct bytes attributes, unsigned count)
{
    memset(p, 0, sizeof(*p));
    fake_cluster_open(&p->cluster, 1, 1);
    describe_key(&p->list);
    p->cluster.attributes = attributes.size > 0 ? attributes : buf_bytes(&p->list);
    p->cluster.object_count = count;
    for (unsigned i = 0; i < count; i++) {
        p->cluster.object[i].handle = i + 1;
        p->cluster.object[i].object_id[0] = (uint8_t)(i + 1);
        p->cluster.object[i].is_private = true;
    }
    good(setenv("RINGKEEP_CONF", fake_cluster_path(&p->cluster, "ringkeep.conf"), 1) == 0);
    good(C_GetFunctionList(&p->f) == CKR_OK && p->f->C_Initialize(NULL) == CKR_OK);
    good(p11_fake_connect(p) == CKR_OK);
}

void p11_fake_close(struct p11_fake *p)
{
    good(p->f->C_Finalize(NULL) == CKR_OK);
    fake_cluster_close(&p->cluster);
    buf_drop(&p->list);
}
