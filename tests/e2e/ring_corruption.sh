#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A thread flips bytes in the ring while requests run: never an accepted wrong result
# in 10^7 operations (a tenth of a million under sanitizers). Its control reads in place
# twice, as no core may, and must accept a wrong result, else the test proves nothing. It
# goes on until it sees one, two minutes at most: on a busy machine the threads are rarely
# at work together, and a flip that was pending when the text was laid down had spoilt it
# for good.
set -uo pipefail
build=${RINGKEEP_TEST_BUILD:-$PWD/build/dev}
operations=10000000
[[ $build == *asan* ]] && operations=100000
status=0
if "$build/tests/standalone/ring_flip" "$operations"; then echo "ok no wrong result accepted in $operations operations"; else
    echo "not ok a wrong result was accepted"
    status=1
fi
if [[ $build == *asan* ]]; then
    echo "skip the control of the flipping thread: under sanitizers it takes minutes"
elif "$build/tests/standalone/ring_flip" 120 control; then echo "ok the control accepts a wrong result though a flip is pending at its start"; else
    echo "not ok the control accepts a wrong result though a flip is pending at its start"
    status=1
fi
exit $status
