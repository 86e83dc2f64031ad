#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Programs of Debian do their work on a keyring and on SoftHSM side by side: the short
# form of `make clients` (tests/clients/short.txt).
case ${RINGKEEP_TEST_BUILD:-} in
*/asan) echo "skip clients: the programs themselves read memory that they freed, which ends them under ASan" && exit 0 ;;
esac
SHORT=yes exec "$(dirname "$0")/../clients/run.sh"
