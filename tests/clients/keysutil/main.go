// SPDX-License-Identifier: Apache-2.0

// Runs OpenBao's keysutil package, the cryptography of its transit engine, as a second implementation.
//
//	keysutil record >tests/vectors/transit-keys.json
//	keysutil decrypt CIPHERTEXT CONTEXT <BACKUP
package main

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"

	"github.com/openbao/openbao/sdk/v2/helper/keysutil"
	"github.com/openbao/openbao/sdk/v2/logical"
)

var (
	ctx     = context.Background()
	storage = &logical.InmemStorage{}
	manager = must(keysutil.NewLockManager(true, 0))
	text    = []byte("the quick brown fox")
	tenant  = []byte("tenant 7")
	b64     = base64.StdEncoding.EncodeToString
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func answers(p *keysutil.Policy) map[string]string {
	version, input := p.LatestVersion, text
	mac := hmac.New(sha256.New, must(p.HMACKey(version)))
	mac.Write(text)
	out := map[string]string{"hmac": fmt.Sprintf("vault:v%d:%s", version, b64(mac.Sum(nil)))}
	if p.Type.EncryptionSupported() {
		out["ciphertext"] = must(p.Encrypt(version, tenant, nil, b64(text)))
	}
	if p.Type.HashSignatureInput() {
		digest := sha256.Sum256(text)
		input = digest[:]
		out["unhashed"] = must(p.Sign(version, nil, text, keysutil.HashTypeNone, "pkcs1v15", keysutil.MarshalingTypeASN1)).Signature
	}
	if p.Type.SigningSupported() {
		result := must(p.Sign(version, tenant, input, keysutil.HashTypeSHA2256, "", keysutil.MarshalingTypeASN1))
		out["signature"] = result.Signature
		if p.Derived {
			out["public_key"] = b64(result.PublicKey)
		}
	}
	return out
}

// The name selects the key's settings.
func record(name string, kind keysutil.KeyType, versions int) map[string]any {
	request := keysutil.PolicyRequest{Storage: storage, Name: name, KeyType: kind, Upsert: true, Exportable: true, AllowPlaintextBackup: true}
	request.Convergent = strings.HasPrefix(name, "convergent")
	request.Derived = request.Convergent || strings.HasPrefix(name, "derived")
	if kind == keysutil.KeyType_HMAC {
		request.KeySize = 48
	}
	p, _, err := manager.GetPolicy(ctx, request, rand.Reader)
	check(err)
	if name == "derived-counter" {
		p.KDF = keysutil.Kdf_hmac_sha256_counter
	}
	all := []map[string]string{answers(p)}
	for len(all) < versions {
		check(p.Rotate(ctx, storage, rand.Reader))
		all = append(all, answers(p))
	}
	if name == "retired" || name == "trimmed" {
		p.MinDecryptionVersion, p.MinEncryptionVersion = 3, 4
		check(p.Persist(ctx, storage))
	}
	if name == "trimmed" {
		p.MinAvailableVersion = 2
	}
	return map[string]any{"type": kind.String(), "backup": must(p.Backup(ctx, storage)), "versions": all}
}

// sdkVersion returns the release of OpenBao's SDK that is linked into this program.
func sdkVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "github.com/openbao/openbao/sdk/v2" {
				return strings.TrimPrefix(module.Version, "v")
			}
		}
	}
	panic("the build information does not name OpenBao's SDK")
}

func recordAll() {
	keys := map[string]any{}
	add := func(kind keysutil.KeyType, versions int, names ...string) {
		for _, name := range names {
			keys[name] = record(name, kind, versions)
		}
	}
	add(keysutil.KeyType_AES256_GCM96, 4, "retired", "trimmed")
	add(keysutil.KeyType_AES256_GCM96, 3, "aes256")
	add(keysutil.KeyType_AES256_GCM96, 2, "derived", "derived-counter", "convergent")
	add(keysutil.KeyType_AES128_GCM96, 1, "aes128", "derived-aes128", "convergent-aes128")
	add(keysutil.KeyType_ChaCha20_Poly1305, 1, "chacha", "derived-chacha", "convergent-chacha")
	add(keysutil.KeyType_XChaCha20_Poly1305, 1, "xchacha")
	add(keysutil.KeyType_HMAC, 2, "hmac")
	add(keysutil.KeyType_ED25519, 2, "ed25519", "derived-ed25519")
	add(keysutil.KeyType_ECDSA_P256, 2, "p256")
	add(keysutil.KeyType_ECDSA_P384, 1, "p384")
	add(keysutil.KeyType_ECDSA_P521, 1, "p521")
	add(keysutil.KeyType_RSA2048, 2, "rsa2048")
	add(keysutil.KeyType_RSA3072, 1, "rsa3072")
	add(keysutil.KeyType_RSA4096, 1, "rsa4096")
	fmt.Println(string(must(json.MarshalIndent(map[string]any{
		"credit": "Test keys and answers computed by helper/keysutil of the OpenBao SDK " + sdkVersion() + " (MPL-2.0), through tests/clients/keysutil.",
		"input":  text, "context": tenant, "keys": keys}, "", " "))))
}

func main() {
	switch {
	case len(os.Args) == 2 && os.Args[1] == "record":
		recordAll()
	case len(os.Args) == 4 && os.Args[1] == "decrypt":
		check(manager.RestorePolicy(ctx, storage, "key", string(must(io.ReadAll(os.Stdin))), false))
		p := must(keysutil.LoadPolicy(ctx, storage, "policy/key"))
		fmt.Print(must(p.Decrypt(must(base64.StdEncoding.DecodeString(os.Args[3])), nil, os.Args[2])))
	default:
		check(fmt.Errorf("usage: keysutil record | keysutil decrypt CIPHERTEXT CONTEXT <BACKUP"))
	}
}
