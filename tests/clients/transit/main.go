// SPDX-License-Identifier: Apache-2.0
// Runs Vault's Go client and OpenBao's auto-unseal wrapper against the gateway in VAULT_ADDR.
// The arguments are the seal's settings, as NAME=VALUE.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/hashicorp/vault/api"
	wrapping "github.com/openbao/go-kms-wrapping/v2"
	"github.com/openbao/go-kms-wrapping/wrappers/transit/v2"
)

type fields = map[string]any

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(name string, good bool) {
	if !good {
		fmt.Println("not ok", name)
		os.Exit(1)
	}
	fmt.Println("ok", name)
}

func status(_ *api.Secret, err error) int {
	if response, ok := errors.AsType[*api.ResponseError](err); ok && len(response.Errors) > 0 {
		return response.StatusCode
	}
	return 0
}

func autoUnseal(root *api.Client) {
	ctx, seal, config := context.Background(), transit.NewWrapper(), map[string]string{}
	for _, argument := range os.Args[1:] {
		name, value, _ := strings.Cut(argument, "=")
		config[name] = value
	}
	check("Go client: an empty mount lists nothing", must(root.Logical().List("transit/keys")) == nil)
	must(seal.SetConfig(ctx, wrapping.WithConfigMap(config)))
	old := must(seal.Encrypt(ctx, []byte("root key")))
	check("auto-unseal: starts on an empty mount", must(seal.KeyId(ctx)) == "v1")
	must(root.Logical().Write("transit/keys/"+config["key_name"]+"/rotate", nil))
	must(seal.Encrypt(ctx, []byte("a")))
	check("auto-unseal: the key id follows a rotation", must(seal.KeyId(ctx)) == "v2")
	check("auto-unseal: the old root key decrypts", string(must(seal.Decrypt(ctx, old))) == "root key")
}

func keys(root *api.Client) {
	logical := root.Logical()
	check("Go client: the gateway reports initialized and unsealed", !must(root.Sys().Health()).Sealed && must(root.Sys().SealStatus()).Initialized)
	check("Go client: an unknown key reads as nothing", must(logical.Read("transit/keys/go")) == nil)
	batch := []fields{{"plaintext": []byte("one")}, {"plaintext": []byte("two"), "reference": "<2>"}}
	sealed := must(logical.Write("transit/encrypt/go", fields{"batch_input": batch})).Data["batch_results"]
	opened := must(logical.Write("transit/decrypt/go", fields{"batch_input": sealed})).Data["batch_results"]
	second := opened.([]any)[1].(fields)
	check("Go client: a batch is encrypted and decrypted", second["plaintext"] == "dHdv" && second["reference"] == "<2>")
	check("Go client: a malformed ciphertext gives 400", status(logical.Write("transit/decrypt/go", fields{"ciphertext": "x"})) == 400)
	must(logical.Write("transit/keys/go/config", fields{"deletion_allowed": true}))
	must(logical.Delete("transit/keys/go"))
	check("Go client: a deleted key cannot be read", must(logical.Read("transit/keys/go")) == nil)
}

func logins(root *api.Client) {
	const rules = `path "transit/random" { capabilities = ["update"] }`
	logical, user := root.Logical(), must(root.Clone())
	check("Go client: a policy is stored and read back", root.Sys().PutPolicy("go", rules) == nil && must(root.Sys().GetPolicy("go")) == rules)
	check("Go client: enables AppRole", root.Sys().EnableAuthWithOptions("approle", &api.EnableAuthOptions{Type: "approle"}) == nil)
	created := must(root.Auth().Token().Create(&api.TokenCreateRequest{Policies: []string{"go"}, TTL: "1h"}))
	check("Go client: creates a token", created.Auth.LeaseDuration == 3600)
	must(logical.Write("auth/approle/role/go", fields{"token_policies": "go"}))
	user.ClearToken()
	login := must(user.Logical().Write("auth/approle/login", fields{
		"role_id":   must(logical.Read("auth/approle/role/go/role-id")).Data["role_id"],
		"secret_id": must(logical.Write("auth/approle/role/go/secret-id", nil)).Data["secret_id"],
	}))
	user.SetToken(login.Auth.ClientToken)
	must(user.Logical().Write("transit/random", nil))
	check("Go client: an AppRole login is limited to its policy", status(user.Logical().List("transit/keys")) == 403)
	tokens := user.Auth().Token()
	check("Go client: renewal extends a token's lifetime", must(tokens.RenewSelf(7200)).Auth.ClientToken == user.Token() &&
		must(must(tokens.LookupSelf()).TokenTTL()).Hours() > 1)
	check("Go client: a revoked token is refused", tokens.RevokeSelf("") == nil && status(tokens.LookupSelf()) == 403)
}

func main() {
	root := must(api.NewClient(api.DefaultConfig()))
	os.Unsetenv("VAULT_TOKEN") // the seal must use the token in its own settings
	autoUnseal(root)
	keys(root)
	logins(root)
	commandLine(root)
	terraform(root)
	issuers(root)
}
