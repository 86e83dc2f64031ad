# SPDX-License-Identifier: Apache-2.0
"""The command line."""
import argparse
import base64
import dataclasses
from pathlib import Path

from .guards import GUARDS
from .recipient import HASHES, MECHANISMS, RSA_AES

DESCRIPTION = """Wraps the keys of a Ringkeep backup for another key store, without a cluster. It needs enough recovery shares and
the password of the keyring's KRCO, and asks for those that no option gives. No audit log records its use."""
EPILOG = """examples:
  ringkeep-export list monday.rkbackup --share alice.txt --share bob.txt
  ringkeep-export wrap monday.rkbackup --share alice.txt --share bob.txt --keyring web --to recipient.pub --out web-keys

exit codes: 0 done, 1 refused or damaged, 2 wrong usage, 4 wrong share or password, 5 not found, 6 the output exists,
8 some keys were left out"""


@dataclasses.dataclass(frozen=True)
class Options:
    command: str
    backup: str
    share: list[str]
    share_pin_file: list[str]
    keyring: str | None
    pin_file: str | None
    key: list[str]
    context: list[bytes]
    allow: list[str]
    with_deleted: bool
    allow_swap: bool
    to: str | None
    hash: str
    mechanism: str
    out: str | None


def _version() -> str:
    """An installation has the file beside the package, and the source tree one level higher."""
    files = (directory / "VERSION" for directory in Path(__file__).parents[1:3])
    return next((file.read_text().strip() for file in files if file.is_file()), "unknown")


def _not_empty(value: str) -> str:
    if not value:
        raise argparse.ArgumentTypeError("the value is empty")
    return value


def _guards(value: str) -> list[str]:
    names = [name.strip() for name in value.split(",")]
    if not set(names) <= {*GUARDS, "all"}:
        raise argparse.ArgumentTypeError(f"give 'all', or some of {','.join(GUARDS)}")
    return list(GUARDS) if "all" in names else names


def _context(value: str) -> bytes:
    try:
        return base64.b64decode(_not_empty(value), validate=True)
    except ValueError:
        raise argparse.ArgumentTypeError("give the context in Base64, as the transit API takes it") from None


def _mechanism(value: str) -> str:
    return value.upper().replace("-", "_").removeprefix("CKM_")


def parse(arguments: list[str]) -> Options:
    parser = argparse.ArgumentParser("ringkeep-export", "%(prog)s list|wrap BACKUP [OPTION...]", DESCRIPTION, EPILOG,
                                     formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    add = parser.add_argument
    add("command", choices=("list", "wrap"), help="'list' shows the keyrings, or with --keyring what 'wrap' would export")
    add("backup", metavar="BACKUP", help="a file of 'ringkeep backup create'")
    add("--version", action="version", version=f"%(prog)s {_version()}")
    add("--share", metavar="FILE", action="append", default=[], help="a recovery share; repeat it for each")
    add("--share-pin-file", metavar="FILE", action="append", default=[], help="the PIN of a share; repeat it for each")
    add("--keyring", type=_not_empty, help="the keyring's label or id")
    add("--pin-file", metavar="FILE", help="the KRCO's password at the time of the backup")
    add("--key", type=_not_empty, action="append", default=[],
        help="only this key: a name, NAME@2, a label, a CKA_ID, an object id or a KMIP name; may be repeated")
    add("--context", metavar="BASE64", type=_context, action="append", default=[],
        help="also export what each derived key yields for this context; may be repeated")
    add("--allow", metavar="GUARDS", type=_guards, action="extend", default=[], help=f"also export keys with these guards: {', '.join(GUARDS)}, or all")
    add("--with-deleted", action="store_true", help="also export deleted keys that were in their grace period, or open such a keyring")
    add("--allow-swap", action="store_true", help="run although swap is active")
    add("--to", metavar="FILE", help="wrap: the recipient's RSA public key or certificate")
    add("--hash", type=str.lower, choices=list(HASHES), default="sha256", help="wrap: the hash of RSA-OAEP (default: sha256)")
    add("--mechanism", type=_mechanism, choices=MECHANISMS, default=RSA_AES,
        help=f"wrap: the form of the files (default: {RSA_AES}); AWS KMS needs the other for AES and HMAC keys")
    add("--out", metavar="DIRECTORY", type=_not_empty, help="wrap: the new directory for the wrapped keys and their manifest")
    options = Options(**vars(parser.parse_args(arguments)))
    if options.command == "wrap" and not (options.keyring and options.to and options.out):
        parser.error("'wrap' needs --keyring, --to and --out; 'list' shows the keyrings")
    if options.command == "list" and (options.to or options.out):
        parser.error("'list' writes nothing; use 'wrap' with --to and --out")
    if not options.keyring and (options.key or options.context):
        parser.error("--key and --context need --keyring")
    return options
