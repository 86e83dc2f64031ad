// SPDX-License-Identifier: Apache-2.0

// Drives kube-apiserver's encryption code, configured by ./encryption.yaml, and OpenBao's KMIP seal.
//
//	store FILE              encrypts a Secret into FILE
//	current|stale FILE      decrypts it, and checks whether its key id is the current one
//	follow FILE COMMAND...  runs COMMAND, which rotates the key, and waits until FILE is stale
//	seal                    reads a seal stanza from standard input, then seals and unseals
package main

import (
	"bytes"
	"context"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"time"

	wrapping "github.com/openbao/go-kms-wrapping/v2"
	kmip "github.com/openbao/go-kms-wrapping/wrappers/kmip/v2"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/server/options/encryptionconfig"
	"k8s.io/apiserver/pkg/storage/value"
)

var (
	ctx    = context.Background()
	secret = []byte("the database's password")
)

func succeed(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	succeed(err)
	return result
}

func expect(holds bool, what string) {
	if !holds {
		log.Fatal("expected ", what)
	}
}

func seal() {
	settings := map[string]string{}
	for _, m := range regexp.MustCompile(`(\w+) *= "(.*)"`).FindAllStringSubmatch(string(must(io.ReadAll(os.Stdin))), -1) {
		settings[m[1]] = m[2]
	}
	w := kmip.NewWrapper()
	must(w.SetConfig(ctx, wrapping.WithConfigMap(settings), wrapping.WithDisallowEnvVars(true)))
	blob := must(w.Encrypt(ctx, secret))
	expect(!bytes.Contains(blob.Ciphertext, secret) && bytes.Equal(must(w.Decrypt(ctx, blob)), secret), "a round trip")
	blob.Ciphertext[5] ^= 1
	_, err := w.Decrypt(ctx, blob)
	expect(err != nil, "a damaged ciphertext to fail")
}

func apiserver(command, file string, rotate []string) {
	config := must(encryptionconfig.LoadEncryptionConfig(ctx, "encryption.yaml", false, "test"))
	secrets := config.Transformers[schema.GroupResource{Resource: "secrets"}]
	path := value.DefaultContext("/registry/secrets/default/db")
	isStale := func() bool {
		succeed(config.HealthChecks[0].Check(&http.Request{}))
		plain, stale, err := secrets.TransformFromStorage(ctx, must(os.ReadFile(file)), path)
		expect(bytes.Equal(must(plain, err), secret), "the Secret")
		return stale
	}
	if command == "store" {
		stored := must(secrets.TransformToStorage(ctx, secret, path))
		expect(bytes.HasPrefix(stored, []byte("k8s:enc:kms:v2:ringkeep:")) && !bytes.Contains(stored, secret), "encryption")
		succeed(os.WriteFile(file, stored, 0o600))
	}
	expect(isStale() == (command == "stale"), "the other key id")
	if command == "follow" {
		succeed(exec.Command(rotate[0], rotate[1:]...).Run())
		for end := time.Now().Add(90 * time.Second); !isStale(); time.Sleep(time.Second) {
			expect(time.Now().Before(end), "a new key id")
		}
	}
}

func main() {
	if os.Args[1] == "seal" {
		seal()
	} else {
		apiserver(os.Args[1], os.Args[2], os.Args[3:])
	}
}
