module ringkeep/tests/signer

go 1.27.0

require github.com/miekg/pkcs11 v1.1.2
