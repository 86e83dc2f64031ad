// SPDX-License-Identifier: Apache-2.0

// Drives the gateway at the given address with OVH's KMIP client, and checks the results with Go's cryptography.
// It runs in the directory of a gateway that exports keys and private keys.
package main

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"log"
	"os"
	"slices"

	"github.com/ovh/kmip-go"
	"github.com/ovh/kmip-go/kmipclient"
)

const (
	signs    = kmip.CryptographicUsageSign
	verifies = kmip.CryptographicUsageVerify
)

var (
	text   = []byte("a backup's metadata")
	digest = sha256.Sum256(text)
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return result
}

func expect(holds bool, what string) {
	if !holds {
		log.Panic("expected ", what)
	}
}

func sign(c *kmipclient.Client, private, public string, algorithm kmip.DigitalSignatureAlgorithm) []byte {
	how := kmip.CryptographicParameters{DigitalSignatureAlgorithm: algorithm}
	c.Activate(private).MustExec()
	c.Activate(public).MustExec()
	signature := c.Sign(private).WithCryptographicParameters(how).DigestedData(digest[:]).MustExec().SignatureData
	verify := c.SignatureVerify(public).WithCryptographicParameters(how)
	expect(verify.Data(text).Signature(signature).MustExec().ValidityIndicator == kmip.ValidityIndicatorValid, "a valid signature")
	expect(verify.Data(text[1:]).Signature(signature).MustExec().ValidityIndicator == kmip.ValidityIndicatorInvalid, "an invalid one")
	return signature
}

func rotation(c *kmipclient.Client) {
	old := c.Create().AES(256, kmip.CryptographicUsageEncrypt).MustExec().UniqueIdentifier
	c.AddAttribute(old, kmip.AttributeNameName, kmip.Name{NameValue: "go", NameType: kmip.NameTypeUninterpretedTextString}).MustExec()
	c.AddAttribute(old, kmip.AttributeNameOperationPolicyName, "default").MustExec()
	c.Activate(old).MustExec()
	next := c.Rekey(old).MustExec().UniqueIdentifier
	expect(slices.Equal(c.Locate().WithName("go").MustExec().UniqueIdentifier, []string{next}), "the name to move")
	value := must(c.Get(next).MustExec().SymmetricKey())
	expect(len(value) == 32 && !bytes.Equal(value, must(c.Get(old).MustExec().SymmetricKey())), "a new value")
	all := c.GetAttributes(next).MustExec().Attribute
	at := slices.IndexFunc(all, func(a kmip.Attribute) bool { return a.AttributeName == kmip.AttributeNameDigest })
	expect([32]byte(all[at].AttributeValue.(kmip.Digest).DigestValue) == sha256.Sum256(value), "the value's digest")
}

func rsaPairs(c *kmipclient.Client) {
	pair := c.CreateKeyPair().RSA(2048, signs, verifies).MustExec()
	key := must(c.Get(pair.PrivateKeyUniqueIdentifier).MustExec().RsaPrivateKey())
	for _, f := range []kmip.KeyFormatType{kmip.KeyFormatTypePKCS_8, kmip.KeyFormatTypeTransparentRSAPrivateKey} {
		expect(key.Equal(must(c.Get(pair.PrivateKeyUniqueIdentifier).WithKeyFormat(f).MustExec().RsaPrivateKey())), "one private key")
	}
	for _, f := range []kmip.KeyFormatType{kmip.KeyFormatTypePKCS_1, kmip.KeyFormatTypeX_509, kmip.KeyFormatTypeTransparentRSAPublicKey} {
		expect(key.PublicKey.Equal(must(c.Get(pair.PublicKeyUniqueIdentifier).WithKeyFormat(f).MustExec().RsaPublicKey())), "its public key")
	}
	want := must(rsa.SignPKCS1v15(rand.Reader, key, crypto.SHA256, digest[:]))
	for _, f := range []kmipclient.KeyFormat{kmipclient.PKCS1, kmipclient.PKCS8 | kmipclient.X509, kmipclient.Transparent} {
		for _, sensitive := range []bool{false, true} {
			register := c.Register().WithKeyFormat(f)
			private := register.RsaPrivateKey(key, signs).WithAttribute(kmip.AttributeNameSensitive, sensitive).MustExec().UniqueIdentifier
			public := register.RsaPublicKey(&key.PublicKey, verifies).MustExec().UniqueIdentifier
			expect(bytes.Equal(sign(c, private, public, kmip.DigitalSignatureAlgorithmSHA_256WithRSAEncryption), want), "Go's signature")
			_, err := c.Get(private).Exec()
			expect((err != nil) == sensitive, "Get to refuse only a sensitive key")
		}
	}
}

func ecPairs(c *kmipclient.Client) {
	for _, sensitive := range []bool{false, true} {
		pair := c.CreateKeyPair().ECDSA(kmip.RecommendedCurveP_521, signs, verifies).PrivateKey().WithAttribute(kmip.AttributeNameSensitive, sensitive).MustExec()
		public := must(c.Get(pair.PublicKeyUniqueIdentifier).MustExec().EcdsaPublicKey())
		signature := sign(c, pair.PrivateKeyUniqueIdentifier, pair.PublicKeyUniqueIdentifier, kmip.DigitalSignatureAlgorithmECDSAWithSHA256)
		expect(ecdsa.VerifyASN1(public, digest[:], signature), "Go to verify the signature")
		private, err := c.Get(pair.PrivateKeyUniqueIdentifier).Exec()
		expect((err != nil) == sensitive && (sensitive || public.Equal(must(private.EcdsaPrivateKey()).Public())), "only a readable key")
	}
	private := c.Register().PemPrivateKey(must(os.ReadFile("client.key")), signs).MustExec().UniqueIdentifier
	certificate := c.Register().PemCertificate(must(os.ReadFile("client.crt"))).MustExec().UniqueIdentifier
	sign(c, private, certificate, kmip.DigitalSignatureAlgorithmECDSAWithSHA256)
}

func main() {
	c := must(kmipclient.Dial(os.Args[1], kmipclient.WithRootCAFile("ca.crt"), kmipclient.WithClientCertFiles("client.crt", "client.key")))
	rotation(c)
	rsaPairs(c)
	ecPairs(c)
}
