# SPDX-License-Identifier: Apache-2.0
"""Transit's certificate routes, and the chains in a backup from Vault."""
import datetime

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_public_key

from common import allow, ringkeep, run
from imports import backup, imports

CA_KEY = Ed25519PrivateKey.generate()


def named(text):
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, text)])


def issued(public, subject, year):
    builder = x509.CertificateBuilder(named("CA"), named(subject), public, x509.random_serial_number(),
                                      datetime.datetime(2020, 1, 1), datetime.datetime(year, 1, 1))
    return builder.add_extension(x509.BasicConstraints(subject == "CA", None), True).sign(CA_KEY, None).public_bytes(Encoding.PEM).decode()


ROOT = issued(CA_KEY.public_key(), "CA", 2099)


def chain_for(public, year=2090):
    key = load_pem_public_key(public.encode()) if isinstance(public, str) else public
    return (issued(key, "leaf", year) + ROOT).strip()


def chains(api, name):
    return api.get("transit/export/certificate-chain/" + name)["keys"]


def check_each_version_has_its_chain(api):
    names = x509.SubjectAlternativeName([x509.DNSName("a.example")])
    template = x509.CertificateSigningRequestBuilder(named("a")).add_extension(names, False).sign(CA_KEY, None)
    for kind in ("ecdsa-p256", "ed25519"):
        name = "certified-" + kind
        path = "transit/keys/" + name
        api.put(path, type=kind)
        api.put(path + "/rotate")
        old, new = (x509.load_pem_x509_csr(api.put(path + "/csr", **fields)["csr"].encode())
                    for fields in ({"version": 1}, {"csr": template.public_bytes(Encoding.PEM).decode()}))
        assert old.is_signature_valid and new.is_signature_valid and not list(old.subject)
        assert (new.subject, new.extensions[0].value) == (named("a"), names)
        first, second = chain_for(old.public_key()), chain_for(new.public_key())
        assert api.send("PUT", path + "/set-certificate", {"certificate_chain": first})[0] == 400
        assert chains(api, name) == {"1": "", "2": ""}
        for version, chain in ((1, first), (2, chain_for(new.public_key(), 2095)), (2, second), (2, second)):
            assert api.put(path + "/set-certificate", certificate_chain=chain, version=version)["certificate_chain"] == chain
        assert chains(api, name) == {"1": first, "2": second} and chains(api, name + "/latest") == {"2": second}
        assert api.get(path)["keys"]["1"]["certificate_chain"] == first
        assert ringkeep("cert", "export", "demo", name).decode().strip() == second
        api.put(path + "/set-certificate", certificate_chain=second.removesuffix(ROOT.strip()))
        assert chains(api, name + "/2") == {"2": second}
        api.put(path + "/config", deletion_allowed=True, min_encryption_version=2)
        api.refuses(400, "version", path + "/csr", version=1)
        api.call("DELETE", path)
        assert name not in ringkeep("cert", "list", "demo").decode()


def check_bad_certificate_input(api):
    path = "transit/keys/uncertified"
    api.refuses(400, "not found", path + "/csr")
    api.put(path, type="ed25519")
    api.put(path + "-aes")
    api.refuses(400, "only a signing key", path + "-aes/csr")
    api.refuses(400, "version", path + "/csr", version=2)
    api.refuses(400, "required", path + "/set-certificate")
    for text in ("nonsense", ROOT[:200], 7):
        api.refuses(400, "PEM", path + "/csr", csr=text)
        api.refuses(400, "PEM", path + "/set-certificate", certificate_chain=text)
    reader = api.issue(allow("transit/*", "read"))
    reader.refuses(403, "denied", path + "/csr")
    reader.refuses(403, "denied", path + "/set-certificate", certificate_chain=ROOT)


def check_a_backup_brings_its_chains(api):
    content = backup("p256", name="with-chain")
    entry = content["policy"]["keys"]["2"]
    chain = chain_for(entry["public_key"])
    entry["certificate_chain"] = ["AAAA"]
    imports(content, code=1, says="certificate_chain of version 2")
    entry["certificate_chain"] = [part.replace("\n", "") for part in chain.split("-----")[2::4]]
    imports(content)
    assert chains(api, "with-chain") == {"1": "", "2": chain}


if __name__ == "__main__":
    run(globals())
