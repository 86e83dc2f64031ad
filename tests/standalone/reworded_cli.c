/* SPDX-License-Identifier: Apache-2.0 */
/* The program with other sentences, for tests/e2e/monitoring/findings.sh. */
#include "cli/main/ringkeep_main.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/lib/reworded.h"
