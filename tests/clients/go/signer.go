// SPDX-License-Identifier: Apache-2.0

// signer MODULE TOKEN PIN_FILE check: runs typical PKCS#11 calls, and prints "ok NAME" or "not ok
// NAME" for each.
// signer MODULE TOKEN PIN_FILE loop SECONDS: signs in four goroutines, one of which also creates
// and destroys key pairs, and prints the counts at the end.
package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/miekg/pkcs11"
)

var p *pkcs11.Ctx
var failed bool

func report(name string, err error) {
	if err != nil {
		fmt.Println(err)
		fmt.Println("not ok " + name)
		failed = true
		return
	}
	fmt.Println("ok " + name)
}

func find(label string) (uint, error) {
	slots, err := p.GetSlotList(true)
	if err != nil {
		return 0, err
	}
	for _, slot := range slots {
		info, err := p.GetTokenInfo(slot)
		if err == nil && info.Label == label {
			return slot, nil
		}
	}
	return 0, errors.New("no token " + label)
}

var p256 = []byte{0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07}

func pair(s pkcs11.SessionHandle, label string, token bool) (pkcs11.ObjectHandle, pkcs11.ObjectHandle, error) {
	return p.GenerateKeyPair(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_EC_KEY_PAIR_GEN, nil)},
		[]*pkcs11.Attribute{
			pkcs11.NewAttribute(pkcs11.CKA_TOKEN, token), pkcs11.NewAttribute(pkcs11.CKA_VERIFY, true),
			pkcs11.NewAttribute(pkcs11.CKA_EC_PARAMS, p256), pkcs11.NewAttribute(pkcs11.CKA_LABEL, label),
		},
		[]*pkcs11.Attribute{
			pkcs11.NewAttribute(pkcs11.CKA_TOKEN, token), pkcs11.NewAttribute(pkcs11.CKA_SIGN, true),
			pkcs11.NewAttribute(pkcs11.CKA_SENSITIVE, true), pkcs11.NewAttribute(pkcs11.CKA_LABEL, label),
		})
}

func publicKey(s pkcs11.SessionHandle, o pkcs11.ObjectHandle) (*ecdsa.PublicKey, error) {
	a, err := p.GetAttributeValue(s, o, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_EC_POINT, nil)})
	if err != nil {
		return nil, err
	}
	var point []byte
	if _, err := asn1.Unmarshal(a[0].Value, &point); err != nil {
		return nil, err
	}
	return ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
}

// sign signs a random digest and verifies the signature with Go's crypto/ecdsa.
func sign(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, public *ecdsa.PublicKey) error {
	digest := make([]byte, sha256.Size)
	rand.Read(digest)
	if err := p.SignInit(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_ECDSA, nil)}, key); err != nil {
		return err
	}
	signature, err := p.Sign(s, digest)
	if err != nil {
		return err
	}
	if len(signature) != 64 || !ecdsa.Verify(public, digest, new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])) {
		return errors.New("a wrong signature")
	}
	return nil
}

func aes(s pkcs11.SessionHandle) (pkcs11.ObjectHandle, error) {
	return p.GenerateKey(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_GEN, nil)}, []*pkcs11.Attribute{
		pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), pkcs11.NewAttribute(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES),
		pkcs11.NewAttribute(pkcs11.CKA_VALUE_LEN, 32), pkcs11.NewAttribute(pkcs11.CKA_ENCRYPT, true), pkcs11.NewAttribute(pkcs11.CKA_DECRYPT, true),
	})
}

func gcm(s pkcs11.SessionHandle, key pkcs11.ObjectHandle) error {
	text := []byte("a text of some length, which comes back")
	iv := make([]byte, 12)
	rand.Read(iv)
	params := func() []*pkcs11.Mechanism {
		return []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_GCM, pkcs11.NewGCMParams(iv, []byte("header"), 128))}
	}
	if err := p.EncryptInit(s, params(), key); err != nil {
		return err
	}
	secret, err := p.Encrypt(s, text)
	if err != nil {
		return err
	}
	if err := p.DecryptInit(s, params(), key); err != nil {
		return err
	}
	back, err := p.Decrypt(s, secret)
	if err == nil && !bytes.Equal(back, text) {
		err = errors.New("another text")
	}
	return err
}

func digest(s pkcs11.SessionHandle) error {
	if err := p.DigestInit(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_SHA256, nil)}); err != nil {
		return err
	}
	got, err := p.Digest(s, []byte("abc"))
	want := sha256.Sum256([]byte("abc"))
	if err == nil && !bytes.Equal(got, want[:]) {
		err = errors.New("a wrong digest")
	}
	return err
}

func search(s pkcs11.SessionHandle, label string, want int) error {
	if err := p.FindObjectsInit(s, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_LABEL, label)}); err != nil {
		return err
	}
	found, _, err := p.FindObjects(s, 100)
	if err == nil {
		err = p.FindObjectsFinal(s)
	}
	if err == nil && len(found) != want {
		err = fmt.Errorf("%d objects", len(found))
	}
	return err
}

func threads(slot uint, key pkcs11.ObjectHandle, public *ecdsa.PublicKey) error {
	result := make(chan error, 16)
	for range 16 {
		go func() {
			s, err := p.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION)
			for j := 0; err == nil && j < 20; j++ {
				err = sign(s, key, public)
			}
			if err == nil {
				err = p.CloseSession(s)
			}
			result <- err
		}()
	}
	var first error
	for range 16 {
		if err := <-result; err != nil && first == nil {
			first = err
		}
	}
	return first
}

func check(slot uint, s pkcs11.SessionHandle) {
	public, private, err := pair(s, "go", true)
	report("Go: a key pair is generated", err)
	judge, err := publicKey(s, public)
	report("Go: the public key is read", err)
	if err != nil {
		return
	}
	report("Go: an ECDSA signature verifies", sign(s, private, judge))
	report("Go: both keys are found by label", search(s, "go", 2))
	report("Go: an unknown label finds nothing", search(s, "nobody", 0))
	key, err := aes(s)
	report("Go: a session AES key is generated", err)
	report("Go: AES-GCM encrypts and decrypts", gcm(s, key))
	report("Go: the SHA-256 digest is correct", digest(s))
	random, err := p.GenerateRandom(s, 100)
	if err == nil && len(random) != 100 {
		err = errors.New("too few bytes")
	}
	report("Go: random bytes are generated", err)
	report("Go: sixteen goroutines sign", threads(slot, private, judge))
	report("Go: a second login gives CKR_USER_ALREADY_LOGGED_IN", expect(p.Login(s, pkcs11.CKU_USER, "any"), pkcs11.CKR_USER_ALREADY_LOGGED_IN))
	err = p.DestroyObject(s, private)
	if err == nil {
		err = p.DestroyObject(s, public)
	}
	report("Go: the key pair is destroyed", err)
	report("Go: destroyed keys are not found", search(s, "go", 0))
}

func expect(err error, rv uint) error {
	if got, is := err.(pkcs11.Error); is && uint(got) == rv {
		return nil
	}
	return fmt.Errorf("wanted 0x%x, got %v", rv, err)
}

type counts struct {
	sync.Mutex
	signatures, keys, errors int
	longest                  time.Duration
}

func (c *counts) add(what *int, began time.Time, err error) {
	c.Lock()
	defer c.Unlock()
	if err != nil {
		c.errors++
		fmt.Fprintln(os.Stderr, time.Now().Format("15:04:05.000"), err)
	} else {
		*what++
	}
	c.longest = max(c.longest, time.Since(began))
}

func work(slot uint, key pkcs11.ObjectHandle, public *ecdsa.PublicKey, end time.Time, c *counts, makes bool) {
	for time.Now().Before(end) {
		s, err := p.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
		began := time.Now()
		for i := 0; err == nil && i < 50 && time.Now().Before(end); i++ {
			began = time.Now()
			err = sign(s, key, public)
			c.add(&c.signatures, began, err)
		}
		if makes && err == nil {
			began = time.Now()
			var a, b pkcs11.ObjectHandle
			a, b, err = pair(s, "made", true)
			if err == nil {
				err = p.DestroyObject(s, a)
			}
			if err == nil {
				err = p.DestroyObject(s, b)
			}
			c.add(&c.keys, began, err)
		}
		if err == nil {
			err = p.CloseSession(s)
		}
		if err != nil {
			c.add(&c.keys, began, err)
		}
	}
}

func loop(slot uint, s pkcs11.SessionHandle, seconds int) {
	public, private, err := pair(s, "loop", true)
	if err != nil {
		report("Go: a key pair is generated", err)
		return
	}
	judge, err := publicKey(s, public)
	if err != nil {
		report("Go: the public key is read", err)
		return
	}
	var c counts
	var all sync.WaitGroup
	end := time.Now().Add(time.Duration(seconds) * time.Second)
	for i := range 4 {
		all.Go(func() { work(slot, private, judge, end, &c, i == 0) })
	}
	all.Wait()
	fmt.Printf("signatures=%d keys=%d errors=%d longest_ms=%d\n", c.signatures, c.keys, c.errors, c.longest.Milliseconds())
	failed = c.errors > 0 || c.signatures == 0 || c.keys == 0
}

func main() {
	if len(os.Args) < 5 {
		fmt.Fprintln(os.Stderr, "usage: signer MODULE TOKEN PIN_FILE check | loop SECONDS")
		os.Exit(2)
	}
	pin, err := os.ReadFile(os.Args[3])
	p = pkcs11.New(os.Args[1])
	if err != nil || p == nil {
		fmt.Println("not ok Go: the module is loaded")
		os.Exit(1)
	}
	if err := p.Initialize(); err != nil {
		report("Go: C_Initialize", err)
		os.Exit(1)
	}
	slot, err := find(os.Args[2])
	if err == nil {
		var s pkcs11.SessionHandle
		s, err = p.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
		if err == nil {
			err = p.Login(s, pkcs11.CKU_USER, strings.TrimSpace(string(pin)))
		}
		if err == nil && os.Args[4] == "loop" && len(os.Args) == 6 {
			seconds, _ := strconv.Atoi(os.Args[5])
			loop(slot, s, seconds)
		} else if err == nil {
			check(slot, s)
		}
	}
	if err != nil {
		report("Go: a session with a login", err)
	}
	_ = p.Finalize()
	p.Destroy()
	if failed {
		os.Exit(1)
	}
}
