/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the ports of a temporary member. */
#include <criterion/criterion.h>

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/scratch.h"

Test(scratch, a_peer_port_is_given_up_if_its_transfer_port_is_taken, .timeout = 60)
{
    static struct cli s;
    struct scratch other = { .port_count = 0 }, x = { .port_count = 0 };
    char path[] = "/tmp/ringkeep-scratch-XXXXXX";
    uint16_t taken = 0;
    cr_assert_eq(close(mkstemp(path)), 0);
    cr_assert_eq(scratch_port(&s, &other, &taken), ERR_OK);
    cr_assert_eq(listen(other.port_fd[0], 1), 0);
    uint16_t port[3] = { 0, (uint16_t)(taken - 1), 0 };
    cr_expect_eq(scratch_member(&s, &x, path, "m", port), ERR_OK);
    cr_expect_neq(port[1] + 1, taken);
    cr_expect_eq(x.port_count, 4);
    scratch_end(&x);
    scratch_end(&other);
    (void)unlink(path);
}
