# SPDX-License-Identifier: Apache-2.0
"""Replays OASIS's mandatory KMIP 1.4 test cases: kmip_oasis_rules.py DIRECTORY GATEWAY GATEWAY, at the second gateway.

A response must equal the case's in every tag, type, value and position, with only these variations:
- A $VARIABLE takes the server's value and must then keep it. $NOW is any time since the run began.
- Bytes that depend on the server's randomness must have the same length, and replace the case's in later requests.
- The values of Result Message, Vendor Identification and the Random Number Generator are the server's own.
- Located Items is optional, and the Correlation Values of a header are left out.
- A complete list of attributes, operations or object types may be in any order and have more entries. Query may lack NOT_OFFERED."""
import datetime
import pathlib
import re
import sys
import time
from xml.etree import ElementTree

from kmip_rules import SECOND, E, Raw, check, failed

# Each exception must fail with this text. The three MSGENC cases test other encodings than TTLV, and are not counted.
EXCEPTIONS = {"AX-M-1": "cannot be undone", "AX-M-2": "cannot be undone", "CS-BC-M-GCM-3": "0x4200D7 is not supported",
              **{f"SKFF-M-{n}": "AES of 128" for n in (4, 8, 12)}}
NOT_OFFERED = """Poll Cancel GetUsageAllocation Archive Recover ObtainLease ReKeyKeyPair Certify ReCertify Notify Put RNGSeed
                 CreateSplitKey JoinSplitKey Template SplitKey PGPKey""".split()
TYPES = "- Structure Integer LongInteger BigInteger Enumeration Boolean TextString ByteString DateTime Interval".split()
ENUMS = {"MaskGeneratorHashingAlgorithm": "HashingAlgorithm"}
START = int(time.time())


def plain(name):
    return re.sub("[_ ]", "", {"DES3": "TRIPLE_DES"}.get(name, name)).lower()


TAGS = {plain(t.name): t.value for t in E.Tags}


def number(kind, word):
    if re.fullmatch(r"0x\w+|\d+", word):
        return int(word, 0)
    word = "OpaqueData" if word == "OpaqueObject" else word  # PyKMIP's name
    return next(m.value for m in getattr(E, ENUMS.get(kind, kind)) if plain(m.name) == plain(word))


def split(data):
    items = []
    while data:
        size = int.from_bytes(data[4:8], "big")
        items.append((int.from_bytes(data[:3], "big"), TYPES[data[3]], data[8:8 + size]))
        data = data[8 + size + -size % 8:]
    return items


def meaning(element, parent):
    """An Attribute Value's enumeration has the attribute's name."""
    return parent.find("AttributeName").get("value").replace(" ", "") if element.tag == "AttributeValue" else element.tag


class Case:
    def __init__(self, path):
        self.messages, self.bound = list(ElementTree.parse(path).getroot()), {}
        self.text = path.read_text()

    def value(self, element, name):
        kind, text = element.get("type", "Structure"), element.get("value")
        if kind == "Structure":
            return b"".join(self.encode(child, element) for child in element)
        if text in self.bound:
            return self.bound[text]
        if kind == "DateTime":
            seconds = time.time() + int(text[4:] or 0) if text[0] == "$" else datetime.datetime.fromisoformat(text).timestamp()
            return int(seconds).to_bytes(8, "big")
        if kind in ("TextString", "ByteString"):
            return text.encode() if kind == "TextString" else bytes.fromhex(text)
        if kind == "Boolean":
            return (text == "true").to_bytes(8, "big")
        return sum(number(name, word) for word in text.split()).to_bytes(8 if kind == "LongInteger" else 4, "big")

    def encode(self, element, parent=None):
        value, kind = self.value(element, meaning(element, parent)), TYPES.index(element.get("type", "Structure"))
        return (TAGS[plain(element.tag)] << 40 | kind << 32 | len(value)).to_bytes(8, "big") + value + bytes(-len(value) % 8)

    def results(self, tag):
        return (e.get("value") for m in self.messages[1::2] for e in m.iter(tag))

    def is_random(self, element, request):
        operation = request.find("Operation").get("value")
        registered = re.search('value="(Register|Hash|SecretData)"', self.text)
        if operation == "Encrypt":
            return not registered or '"OAEP"' in self.text or ("RandomIV" in self.text and request.find(".//IVCounterNonce") is None)
        if operation == "Decrypt":
            return not registered and request.find(".//Data").get("value") not in self.bound
        return not registered and element.tag in ("KeyMaterial", "DigestValue", "Data")

    def compare(self, want, name, got, request):
        kind, text = want.get("type", "Structure"), want.get("value", "")
        assert got[:2] == (TAGS[plain(want.tag)], kind), f"{E.Tags(got[0]).name} in place of {name}"
        if name in ("ResultMessage", "VendorIdentification", "RandomNumberGenerator"):
            return
        if kind == "Structure":
            self.compare_fields(want, split(got[2]), request)
        elif text.startswith("$NOW"):
            assert START <= int.from_bytes(got[2], "big") - int(text[4:] or 0) <= time.time(), f"{name} is not now"
        elif text not in self.bound and text.startswith("$"):
            self.bound[text] = got[2]
        elif text not in self.bound and kind == "ByteString" and name != "UniqueBatchItemID" and self.is_random(want, request):
            assert len(got[2]) == len(text) // 2, f"{name} has {len(got[2])} bytes"
            self.bound[text] = got[2]
        else:
            assert got[2] == self.value(want, name), f"{name} is {got[2].hex()}, not {text}"
        if kind == "ByteString" and not any(v.startswith("$") for v in self.results(want.tag)):  # some cases refer to a result that they gave literally
            self.bound.setdefault("$DATA_0" if name == "Data" else "$" + E.Tags(got[0]).name, got[2])

    def compare_fields(self, want, got, request):
        got = [g for g in got if g[0] != TAGS["locateditems"] or want.find("LocatedItems") is not None]
        fields = [w for w in want if not (want.tag == "ResponseHeader" and w.tag.endswith("CorrelationValue"))]
        operation = request.find("Operation").get("value") if want.tag == "ResponsePayload" else None
        if operation in ("Query", "GetAttributeList", "GetAttributes") and request.find(".//AttributeName") is None:
            for w in fields:
                offered = operation != "Query" or w.get("value") not in NOT_OFFERED
                assert any(self.matches(w, g, request) for g in got) == offered, f"{w.tag} {w.get('value') or [c.get('value') for c in w]}"
            return
        for i, (w, g) in enumerate(zip(fields, got)):
            self.compare(w, meaning(w, want), g, request[i] if want.tag == "ResponseMessage" else request)
        assert len(fields) == len(got), f"{want.tag} has {len(got)} fields, not {len(fields)}"

    def matches(self, want, got, request):
        try:
            self.compare(want, want.tag, got, request)
        except AssertionError:
            return False
        return True

    def run(self, peer):
        """Returns the first difference, or an empty string."""
        for step, (request, want) in enumerate(zip(self.messages[::2], self.messages[1::2])):
            response = split(peer.exchange(self.encode(request)))
            try:
                self.compare_fields(want, response, request)
            except AssertionError as difference:
                texts = [v.decode() for part in response for tag, _, v in split(part[2]) if tag == TAGS["resultmessage"]]
                return f"step {step}: {difference} {texts}"
        return ""


cases = [p for p in sorted(pathlib.Path(sys.argv[1]).glob("*-14.xml")) if not p.name.startswith("MSGENC")]
check("there are 65 cases", len(cases), 65)
for case in cases:
    title, outcome = case.name.removesuffix("-14.xml"), Case(case).run(Raw(SECOND))
    if title in EXCEPTIONS:
        check(f"{title} is refused as documented", EXCEPTIONS[title] in outcome or outcome)
    else:
        check(f"{title} matches", outcome, "")
sys.exit(1 if failed else 0)
