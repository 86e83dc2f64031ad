# SPDX-License-Identifier: Apache-2.0
"""Reads shares and passwords from files as people save them, or from the terminal."""
import codecs
import getpass
import sys
from collections.abc import Iterator

from . import limits, shares
from .errors import Exit, Failure, Unreadable
from .report import printable


def cannot_read(what: str, path: str, error: OSError) -> Failure:
    return Failure(Exit.NOT_FOUND if isinstance(error, FileNotFoundError) else Exit.USAGE, f"cannot read {what} {path}: {error.strerror}")


def read_file(what: str, path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            content = file.read(limits.INPUT_FILE + 1)
    except OSError as error:
        raise cannot_read(what, path, error) from None
    if not content.strip() or len(content) > limits.INPUT_FILE:
        raise Failure(Exit.USAGE, f"{what} {path} is {'too large to be one' if content.strip() else 'empty'}")
    return content


def _utf16(saved: bytes) -> bool:
    return saved.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))


def saved_text(saved: bytes) -> str:
    """For files whose meaning is in ASCII. Dropping zeros also reads UTF-16 that has no byte order mark."""
    return saved.decode("utf-16" if _utf16(saved) else "utf-8-sig", "replace").replace("\0", "")


def password_forms(saved: bytes) -> list[bytes]:
    """The forms in which a release may have taken this file for a password, and last without blanks that an editor has added."""
    normal = saved.decode("utf-16", "replace").encode() if _utf16(saved) else saved.removeprefix(codecs.BOM_UTF8)
    forms = (normal.rstrip(b"\r\n"), saved, saved.removesuffix(b"\n"), normal.strip())
    return [form for form in dict.fromkeys(forms) if 0 < len(form) <= limits.PASSWORD and form[-1] != 0]


def password_oddity(saved: bytes) -> str:
    """A remark on a refused password."""
    password = next(iter(password_forms(saved)), b"").decode(errors="replace")
    oddities = {
        "is empty, or longer than a password can be": not password,
        "has zero bytes, like UTF-16 without a byte order mark": "\0" in password or (b"\0" in saved and not _utf16(saved)),
        "has more than one line": len(password.splitlines()) > 1,
        "is enclosed in quotes": password.startswith(tuple("\"'\u201c\u2018")) and password.endswith(tuple("\"'\u201d\u2019")),
        "is not in UTF-8": "\ufffd" in password,
        "has an invisible character": not password.isprintable(),
    }
    return next((f" (the given one {oddity})" for oddity, applies in oddities.items() if applies), "")


def ask(prompt: str, otherwise: str) -> bytes:
    """Asks without an echo. Without a terminal, it fails with the message `otherwise`."""
    if not sys.stdin or not sys.stdin.isatty():
        raise Failure(Exit.USAGE, otherwise)
    try:
        return getpass.getpass(printable(prompt) + ": ").encode(errors="surrogateescape")
    except (EOFError, UnicodeError):
        raise Failure(Exit.USAGE, otherwise) from None


def _candidates(share: shares.Share, holder: str, pins: list[bytes]) -> Iterator[shares.Share]:
    """Tries each PIN, so the order of the options does not matter."""
    if not share.has_pin:
        yield share
        return
    pins = pins or [ask(f"PIN of {holder}'s share", f"the share of {holder} has a PIN: give it with --share-pin-file")]
    forms = [password_forms(pin) for pin in pins]
    for rank in range(max(map(len, forms))):
        yield from (share.without_pin(of_one[rank]) for of_one in forms if rank < len(of_one))


def _checked_share(manifest: shares.Manifest, source: str, saved: bytes, pins: list[bytes]) -> shares.Share:
    try:
        share = shares.parse(saved_text(saved))
    except Unreadable as problem:
        raise Failure(Exit.SECRET, f"{source} is not a valid share: {problem}") from None
    holder = manifest.holders.get(share.x)
    for candidate in _candidates(share, holder, pins) if holder else ():
        if manifest.accepts(candidate):
            return candidate
    cause = f"the PIN of {source} is wrong, or that share" if holder and share.has_pin else source
    raise Failure(Exit.SECRET, f"{cause} does not belong to this backup's recovery key; use the shares that were valid when it was made")


def recovery_secret(manifest: shares.Manifest, share_files: list[str], pin_files: list[str]) -> bytes:
    """Checks every given share, asks for the missing ones, and combines them."""
    pins = [read_file("the PIN file", path) for path in pin_files]
    given = [_checked_share(manifest, path, read_file("the share", path), pins) for path in share_files]
    values = {share.x: share.value for share in given}
    repeats = " (a share that is given twice counts once)" if len(values) < len(given) else ""
    while len(values) < manifest.needed:
        others = ", ".join(name for x, name in manifest.holders.items() if x not in values)
        typed = ask(f"Share {len(values) + 1} of {manifest.needed}, from one of {others}",
                    f"the backup needs {manifest.needed} shares, and has {len(values)}{repeats}: add --share for one of {others}")
        share = _checked_share(manifest, "the typed text", typed, [])
        values[share.x] = share.value
    return shares.combine(values)
