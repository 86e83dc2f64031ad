# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Makes the key "one" and the key "named" with a retired version, damages their rows, and uses them at a chosen member.
via() { "$BUILD/ringkeep" --config "$(at "$1")" "${@:2}" --pin-file "$(pin demo)"; }
object() { via m1 key list demo --objects | awk -v l="$1" '$3 == l || $4 == l { print $1; exit }'; }
# flip MEMBER OBJECT key|attributes|value [MEMBER OBJECT PART]...: flips one bit in every copy of each object's row. One
# process does all, so that no member can act on its damage before the others have theirs.
flip() {
    python3 - "$DIR" "$@" <<'PY'
import pathlib, struct, sys
for member, row, part in zip(*[iter(sys.argv[2:])] * 3):
    store, hits = pathlib.Path(sys.argv[1], member, "store"), 0
    with open(store / (store / "CURRENT").read_text().strip() / "data.mdb", "r+b") as f:
        data = f.read()
        for page in range(0, len(data), 4096):
            flags, lower = struct.unpack_from("<HH", data, page + 10)
            for pointer in range(page + 16, page + lower, 2) if flags == 2 else ():  # the nodes of a leaf page
                key = page + struct.unpack_from("<H", data, pointer)[0] + 8
                blob = data.find(b"RK", key + 32, key + 48)
                if data[key + 16:key + 32] == bytes.fromhex(row) and blob > 0:
                    attributes = struct.unpack_from("<I", data, blob + 96)[0]
                    at = {"key": key + 16, "attributes": blob + 133, "value": blob + 149 + attributes}[part]
                    f.seek(at)
                    f.write(bytes([data[at] ^ 4]))
                    hits += 1
    if hits == 0:
        sys.exit(f"{member} has no row of '{row}'")
PY
}
prepare() {
    echo secret >"$DIR/plain"
    admin m1 backup schedule 0 && admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)" &&
        via m1 key create demo --label one --type aes:256 && via m1 key create demo named &&
        via m1 encrypt demo named --in "$DIR/plain" --out "$DIR/old" && via m1 key rotate demo named &&
        via m1 key config demo named --min-decryption 2 && via m1 key list demo --objects >"$DIR/list" && digests_agree
}
encrypts() { rm -f "$DIR/new" && via "$1" encrypt demo one --in "$DIR/plain" --out "$DIR/new"; }
decrypts_old() { via "$1" decrypt demo named --in "$DIR/old" --out "$DIR/revived"; }
