#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs Debian applications against a keyring and against SoftHSM side by side. This is the short form of `make
# clients` (tests/clients/short.txt).
case ${RINGKEEP_TEST_BUILD:-} in
*/asan) echo "skip clients: the programs themselves read memory that they freed, which ends them under ASan" && exit 0 ;;
esac
SHORT=yes exec "$(dirname "$0")/../../clients/run.sh"
