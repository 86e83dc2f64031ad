# SPDX-License-Identifier: Apache-2.0
"""The requests of OpenBao's external keys (go-kms-wrapping's kms/transit 2.1.1). OpenSSL verifies what they sign."""
import base64
import hashlib
import subprocess

from cryptography import x509

from common import DIR, Api, allow, b64, payload, run

WORK = DIR / "pki"


def openssl(line):
    done = subprocess.run(["openssl", *line.split()], cwd=WORK, capture_output=True, check=False)
    assert done.returncode == 0 or line.startswith("verify"), done.stderr
    return done.stdout + done.stderr


def der(tag, value):
    size = len(value).to_bytes((len(value).bit_length() + 7) // 8, "big")
    return bytes([tag] if len(value) < 128 else [tag, 128 + len(size)]) + size + value


def replace_signature(tool, name, sign):
    """OpenSSL has signed the file with a stand-in key of the CA's type."""
    whole = openssl(f"{tool} -in {name} -outform DER")
    signed = x509.load_der_x509_crl(whole).tbs_certlist_bytes if tool == "crl" else x509.load_der_x509_certificate(whole).tbs_certificate_bytes
    rest = whole.partition(signed)[2]
    (WORK / "signed").write_bytes(der(0x30, signed + rest[:2 + rest[1]] + der(3, b"\0" + sign(signed))))
    openssl(f"{tool} -inform DER -in signed -out {name}")


def issue_and_revoke(api, name, stand_in, bits, pss=False):
    def sign(data):
        fields = {"salt_length": "hash"} if pss else {"signature_algorithm": "pkcs1v15"}
        if bits:
            data, fields["hash_algorithm"] = hashlib.new(f"sha{bits}", data).digest(), f"sha2-{bits}"
        return payload(api.put("transit/sign/" + name, input=b64(data), prehashed=bits > 0, key_version="1", **fields)["signature"])
    WORK.mkdir(exist_ok=True)
    (WORK / "public").write_bytes(base64.b64decode(api.get(f"transit/export/public-key/{name}/1?format=der")["keys"]["1"], validate=True))
    (WORK / "config").write_text(f"[ca]\ndefault_ca=ca\ndatabase=index\ndefault_md={f'sha{bits}' if bits else 'default'}\n"
                                 "[root]\nbasicConstraints=critical,CA:true\nauthorityKeyIdentifier=none\n")
    (WORK / "index").write_text("R\t491231000000Z\t200101000000Z\t03\tunknown\t/CN=revoked\n")
    padding, digest = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest" * pss, f"-sha{bits}" if bits else ""
    openssl(f"req -x509 -newkey {stand_in} -nodes -subj /CN=root -keyout key -out stand-in")
    openssl(f"x509 -new -subj /CN=root -key key -force_pubkey public -extfile config -extensions root {digest} {padding} -out root")
    openssl(f"ca -gencrl -config config -cert stand-in -keyfile key -crldays 1 {padding} -out list")
    openssl("pkey -in key -pubout -out leaf")
    replace_signature("x509", "root", sign)
    replace_signature("crl", "list", sign)
    for serial, expected in ((2, b"issued: OK"), (3, b"certificate revoked")):
        (WORK / "extensions").write_text("authorityKeyIdentifier=none\n")
        openssl(f"x509 -new -subj /CN=leaf -force_pubkey leaf -CA stand-in -CAkey key -set_serial {serial} -extfile extensions {digest} {padding} -out issued")
        replace_signature("x509", "issued", sign)
        verdict = openssl("verify -check_ss_sig -CAfile root -crl_check -CRLfile list issued")
        assert expected in verdict, (name, verdict)


def check_the_recipes_token_runs_a_ca(_):
    api = Api((DIR / "pki.token").read_text())
    issue_and_revoke(api, "ca", "ec -pkeyopt group:P-384", 384)
    api.refuses(403, "permission denied", "transit/keys/ca/rotate")


def check_other_types_of_ca_key(api):
    signer = api.issue(allow("transit/sign/*") + allow("transit/export/public-key/*", "read"))
    for kind, *how in (("ecdsa-p256", "ec -pkeyopt group:P-256", 256), ("ecdsa-p521", "ec -pkeyopt group:P-521", 512), ("ed25519", "ed25519", 0),
                       ("rsa-2048", "rsa:2048", 256), ("rsa-2048", "rsa:2048", 384, True)):
        api.put("transit/keys/" + kind, type=kind)
        api.put(f"transit/keys/{kind}/rotate")  # the CA stays with version 1
        issue_and_revoke(signer, kind, *how)


run(globals())
