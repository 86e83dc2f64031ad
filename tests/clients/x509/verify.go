// SPDX-License-Identifier: Apache-2.0

// Verifies the hierarchies of tests/e2e/certificates/certificates_long.sh, whose names are the arguments.
// An argument ROOT,INTERMEDIATE,LEAF is a single chain.
package main

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"strings"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func der(file string) []byte {
	block, _ := pem.Decode(must(os.ReadFile(file)))
	return block.Bytes
}

func certificate(name string) *x509.Certificate {
	return must(x509.ParseCertificate(der(name + ".crt")))
}

func pool(name string) *x509.CertPool {
	result := x509.NewCertPool()
	result.AddCert(certificate(name))
	return result
}

func list(name string) *x509.RevocationList {
	result, issuer := must(x509.ParseRevocationList(der(name+".crl"))), certificate(name)
	if !bytes.Equal(result.RawIssuer, issuer.RawSubject) || !bytes.HasSuffix(result.AuthorityKeyId, issuer.SubjectKeyId) {
		panic(name + ": the list names another issuer")
	}
	return must(result, result.CheckSignatureFrom(issuer))
}

func main() {
	usages := map[string]x509.ExtKeyUsage{"-server": x509.ExtKeyUsageServerAuth, "-client": x509.ExtKeyUsageClientAuth,
		"-code-signing": x509.ExtKeyUsageCodeSigning, "-revoked": x509.ExtKeyUsageAny}
	for _, name := range os.Args[1:] {
		if chain := strings.Split(name, ","); len(chain) == 3 {
			must(certificate(chain[2]).Verify(x509.VerifyOptions{Roots: pool(chain[0]), Intermediates: pool(chain[1])}))
			continue
		}
		for leaf, usage := range usages {
			options := x509.VerifyOptions{Roots: pool(name), Intermediates: pool(name + "-sub"), KeyUsages: []x509.ExtKeyUsage{usage}}
			if leaf == "-server" {
				options.DNSName = "host.example"
			}
			must(certificate(name + leaf).Verify(options))
		}
		must(certificate(name + "-self").Verify(x509.VerifyOptions{Roots: pool(name + "-self"), DNSName: "host.example"}))
		revoked := list(name + "-sub").RevokedCertificateEntries[0].SerialNumber
		if len(list(name).RevokedCertificateEntries) != 0 || revoked.Cmp(certificate(name+"-revoked").SerialNumber) != 0 {
			panic(name + ": the lists have other entries")
		}
	}
}
