/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the conformance groups that do not apply to Windows. */
#include <stdio.h>

#include "tests/conformance/conformance.h"

void conf_fork(void)
{
    printf("skip %s: Windows has no fork\n", group);
}

void conf_daemon(void)
{
    conf_fork();
}
