module ringkeep/tests/x509

go 1.27.0
