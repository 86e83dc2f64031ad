/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the objects in a keyring, and the members to which this client would send requests. */
#include "common.h"

static bool show(void *arg, const struct ringkeep_object *object)
{
    size_t *count = arg;
    for (unsigned i = 0; i < 16; i++) {
        printf("%02x", object->object_id[i]);
    }
    printf(" %s, %zu bytes of attributes\n", object->is_private ? "private" : "public",
           object->attributes_size);
    (*count)++;
    return true;
}

int main(int argc, char **argv)
{
    unsigned char keyring[16];
    struct ringkeep_client *c = begin(argc, argv, keyring);
    struct ringkeep_member members[32];
    char affinity[65];
    size_t objects = 0, count = 0;
    const int error = ringkeep_find(c, keyring, show, &objects);
    if (error != RINGKEEP_OK) {
        give_up("objects", error);
    }
    printf("%zu objects\n", objects);
    ringkeep_members(c, members, 32, &count, affinity);
    for (size_t i = 0; i < count && i < 32; i++) {
        printf("member %s at %s%s%s\n", members[i].name, members[i].address,
               members[i].preferred ? "" : " (outside the group)",
               members[i].down ? " (down)" : "");
    }
    ringkeep_close(c);
    return 0;
}
