#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Flips bytes in the ring buffer from another thread while requests run. No wrong result may be accepted in 10^6
# operations (10^7 with FULL=1, 10^5 under sanitizers).
#
# The control reads the shared memory twice in place, which a core must never do, and has to accept a wrong result;
# otherwise the test proves nothing. It runs until that happens, for at most two minutes. On a busy machine the
# threads rarely run simultaneously, and a flip that was pending while the input was written could corrupt that input
# permanently.
set -uo pipefail
build=${RINGKEEP_TEST_BUILD:-$PWD/build/dev}
operations=1000000
[ -z "${FULL:-}" ] || operations=10000000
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
