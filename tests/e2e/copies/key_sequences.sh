#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Random sequences of changes and copies of a key, judged by a model of its guards and rules. tests/sequences/main.py lists the settings.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/sequences.sh
. "$here/tests/lib/sequences.sh"
sequences_up
sequences 30
if [ -z "${STEPS:-}${SEED:-}" ]; then # these have found faults
    rotated='clone value=other; rotate ring=other'
    STEPS="create value=aes version=2; archive; state value=disabled version=2; deletion value=allow; destroy; unarchive; rotate
    | create value=plain-ec; $rotated; record value=on; protect value=on; state value=disabled; clone ring=other value=home single=1 watch=1; rotate
    | create value=plain-aes; $rotated; state value=disabled; clone value=other
    | create value=plain-aes; $rotated; protect value=on; clone value=other
    | create value=plain-aes; $rotated; state value=disabled; destroy; archive ring=other; unarchive
    | create value=plain-ec; $rotated; record value=on; state value=decrypt-only; destroy; clone ring=other value=home
    | create value=plain-ec; clone value=other; rotate; state ring=other value=disabled; record ring=other value=on;
        archive ring=other; unarchive single=1 watch=1
    | create value=kmip-aes; state value=disabled; protect value=on; rekey; state value=decrypt-only via=name;
        state value=enabled via=name; protect value=off via=name
    | create ring=pair value=ec via=transit; session ring=pair version=1; rotate ring=pair single=1;
        record ring=pair value=on down=left; state ring=pair value=decrypt-only down=right; synchronize ring=pair single=1
    | create ring=pair value=plain-ec; session ring=pair version=1; record ring=pair value=on down=left single=1;
        protect ring=pair value=on down=right; synchronize ring=pair single=1
    | create value=kmip-aes; state value=disabled; rekey single=1
    | create value=aes version=2; clone value=other; retire ring=other value=decryption version=2; archive ring=other; unarchive; clone value=other
    | create ring=pair value=aes version=2; deletion ring=pair value=allow down=left; retire ring=pair value=both version=2 down=right;
        synchronize ring=pair
    | create value=aes; clone value=other; rotate; state value=disabled; state ring=other value=enabled; clone ring=other value=home
    | create value=plain-aes; protect value=on; deletion value=deny single=1 watch=1" sequences 1
fi
e2e_finish
