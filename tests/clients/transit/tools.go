// SPDX-License-Identifier: Apache-2.0
// The calls of Vault's Go client that the vault command and Terraform's provider make, and logins with an issuer.
package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/hashicorp/vault/api"
)

func text(value any) string { return string(must(json.Marshal(value))) }

func contains(secret *api.Secret, expected fields) bool {
	for name, value := range expected {
		if text(secret.Data[name]) != text(value) {
			fmt.Println("#", name, "is", text(secret.Data[name]))
			return false
		}
	}
	return true
}

func fails(err error, words string) bool { return err != nil && strings.Contains(err.Error(), words) }

func commandLine(root *api.Client) {
	sys, user := root.Sys(), must(root.Clone())
	user.ClearToken()
	check("vault status: needs no token", !must(user.Sys().SealStatus()).Sealed && !must(user.Sys().Leader()).HAEnabled)
	auth := must(root.Auth().Token().Create(&api.TokenCreateRequest{Policies: []string{"GO"}})).Auth
	user.SetToken(auth.ClientToken)
	self := must(user.Auth().Token().LookupSelf())
	check("vault login: describes the token", must(self.TokenID()) == auth.ClientToken && must(self.TokenAccessor()) == auth.Accessor &&
		must(self.TokenPolicies())[0] == "go" && must(self.TokenIsRenewable()) && len(must(self.TokenMetadata())) == 0)
	check("vault secrets list: shows the mount", must(sys.ListMounts())["transit/"].Accessor != "")
	check("vault auth list: shows the methods", must(sys.ListAuth())["token/"].Type == "token")
	check("vault token capabilities: answers for each way to name a token", fmt.Sprint(
		must(user.Sys().CapabilitiesSelf("transit/random")), must(sys.Capabilities(auth.ClientToken, "transit/keys/a")),
		must(sys.CapabilitiesAccessor(auth.Accessor, "transit/random")), must(sys.CapabilitiesSelf("a"))) == "[update] [deny] [update] [root]")
}

func terraformMounts(sys *api.Sys) {
	config := api.MountConfigInput{DefaultLeaseTTL: "3600s", MaxLeaseTTL: "86400s"}
	must(0, sys.Mount("transit/", &api.MountInput{Type: "transit", Description: "Clés", Config: config, Options: map[string]string{"a": "b"}}))
	mount := must(sys.GetMount("transit"))
	check("Terraform: a mount is read back", mount.Description == "Clés" && mount.Config.MaxLeaseTTL == 86400 && mount.Options["a"] == "b")
	_, err := sys.GetMount("none")
	check("Terraform: a missing mount is recognized", fails(err, "No secret engine mount at"))
	check("Terraform: a mount with keys is not destroyed", fails(sys.Unmount("transit"), "still has keys"))
	description := "tuned"
	config.Description, config.ListingVisibility, config.TokenType = &description, "unauth", "default-service"
	for _, kind := range []string{"approle", "jwt", "kubernetes"} {
		must(0, sys.EnableAuthWithOptions("tf/"+kind+"/", &api.EnableAuthOptions{Type: kind}))
		must(0, sys.TuneMount("auth/tf/"+kind, config))
		method := must(sys.GetAuth("tf/" + kind))
		check("Terraform: a tuned "+kind+" method is read back", method.Type == kind && method.Description == description &&
			method.Accessor == must(sys.ListAuth())["tf/"+kind+"/"].Accessor && must(sys.MountConfig("auth/tf/"+kind)).DefaultLeaseTTL == 3600)
	}
}

func terraform(root *api.Client) {
	client, none := must(root.Clone()), []string{}
	request := api.TokenCreateRequest{DisplayName: "terraform", TTL: "1200s", ExplicitMaxTTL: "1200s", Renewable: new(false)}
	client.SetToken(must(root.Auth().Token().Create(&request)).Auth.ClientToken)
	terraformMounts(client.Sys())
	logical := client.Logical()
	resource := func(path string, written, defaults fields) {
		must(logical.Write(path, written))
		read := must(logical.Read(strings.TrimSuffix(path, "/config")))
		check("Terraform: "+path+" is read back", contains(read, written) && contains(read, defaults))
	}
	const role = "auth/tf/approle/role/r"
	resource("transit/keys/tf", fields{"type": "hmac", "key_size": 32, "derived": false, "auto_rotate_period": 0}, fields{"min_available_version": 0})
	resource("transit/keys/tf/config", fields{"min_decryption_version": 1, "deletion_allowed": true, "exportable": false, "allow_plaintext_backup": false}, nil)
	resource("sys/policies/acl/tf", fields{"policy": `{"path": [{"a/*": [{"capabilities": ["read"]}]}]}`}, nil)
	resource(role, fields{"token_policies": []string{"TF"}, "bind_secret_id": true}, fields{"token_type": "default", "secret_id_ttl": 0, "token_num_uses": 0})
	resource(role+"/role-id", fields{"role_id": "chosen"}, nil)
	resource("auth/tf/jwt/role/r", fields{"user_claim": "sub", "bound_audiences": []string{"a"}, "clock_skew_leeway": 0},
		fields{"role_type": "jwt", "bound_subject": "", "groups_claim": "", "bound_claims_type": "string"})
	resource("auth/tf/kubernetes/role/r", fields{"bound_service_account_names": []string{"web"}, "bound_service_account_namespaces": []string{"shop"}},
		fields{"alias_name_source": "serviceaccount_uid", "token_bound_cidrs": none})
	id := fields{"secret_id_accessor": must(logical.Write(role+"/secret-id", fields{"metadata": `{"a":"b"}`, "num_uses": 2})).Data["secret_id_accessor"]}
	check("Terraform: a secret id is read back", contains(must(logical.Write(role+"/secret-id-accessor/lookup", id)),
		fields{"metadata": fields{"a": "b"}, "cidr_list": none, "secret_id_num_uses": 2}))
	must(logical.Write(role+"/secret-id-accessor/destroy", id))
	_, err := logical.Write(role+"/secret-id-accessor/lookup", id)
	check("Terraform: a missing secret id is recognized", fails(err, "failed to find accessor entry"))
	check("Terraform: a method is destroyed", client.Sys().DisableAuth("tf/approle") == nil && must(logical.Read(role)) == nil)
}

// Uses the methods and roles from terraform. The server speaks HTTP/2, as Kubernetes does.
func issuers(root *api.Client) {
	const account = "system:serviceaccount:shop:web"
	logical, encode := root.Logical(), base64.RawURLEncoding.EncodeToString
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	token := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode([]byte(text(fields{"sub": account, "aud": "a", "exp": time.Now().Unix() + 3600})))
	token += "." + encode(ed25519.Sign(key, []byte(token)))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, text(fields{"keys": []fields{{"kty": "OKP", "crv": "Ed25519", "x": encode(key.Public().(ed25519.PublicKey))}}}))
			return
		}
		var review struct{ Spec fields }
		valid := json.NewDecoder(r.Body).Decode(&review) == nil && review.Spec["token"] == token &&
			r.Header.Get("Authorization") == "Bearer reviewer" && r.Header.Get("Content-Type") == "application/json"
		fmt.Fprint(w, text(fields{"status": fields{"authenticated": valid, "audiences": review.Spec["audiences"], "user": fields{"username": account}}}))
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	must(logical.Write("auth/tf/jwt/config", fields{"jwks_url": server.URL, "jwks_ca_pem": ca, "namespace_in_state": true}))
	must(logical.Write("auth/tf/kubernetes/config", fields{"kubernetes_host": server.URL, "kubernetes_ca_cert": ca, "token_reviewer_jwt": "reviewer",
		"pem_keys": "", "disable_iss_validation": false}))
	for _, kind := range []string{"jwt", "kubernetes"} {
		login := must(logical.Write("auth/tf/"+kind+"/login", fields{"role": "r", "jwt": token}))
		check("Go client: a "+kind+" login contacts its issuer", login.Auth.Metadata["identity"] == account)
	}
}
