package access

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"keelson/compat/harness"
)

// signingKey holds the contents of the key files. HMAC has no public key.
type signingKey struct{ private, public []byte }

// signingKeys returns a key for each signing method. Methods share a key where they can, so that only the pinned
// algorithm tells their tokens apart.
func signingKeys(t *testing.T) map[string]signingKey {
	encode := func(key crypto.Signer, err error) signingKey {
		harness.Must(t, err)
		private, err := x509.MarshalPKCS8PrivateKey(key)
		harness.Must(t, err)
		public, err := x509.MarshalPKIXPublicKey(key.Public())
		harness.Must(t, err)
		return signingKey{pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
			pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})}
	}
	_, edKey, err := ed25519.GenerateKey(rand.Reader)
	keys := map[string]signingKey{"EdDSA": encode(edKey, err)}
	rsaKey := encode(rsa.GenerateKey(rand.Reader, 2048))
	for bits, curve := range map[string]elliptic.Curve{"256": elliptic.P256(), "384": elliptic.P384(), "512": elliptic.P521()} {
		keys["RS"+bits], keys["PS"+bits] = rsaKey, rsaKey
		keys["ES"+bits] = encode(ecdsa.GenerateKey(curve, rand.Reader))
		keys["HS"+bits] = signingKey{private: []byte(hmacKey + "\n")} // the newline is part of the key
	}
	return keys
}

func jwtFlag(t *testing.T, method string, key signingKey) string {
	flag := "--auth-token=jwt,ttl=1h,sign-method=" + method
	if key.private != nil {
		flag += ",priv-key=" + harness.TempFile(t, "key", string(key.private))
	}
	if key.public != nil {
		flag += ",pub-key=" + harness.TempFile(t, "key", string(key.public))
	}
	return flag
}

func jwtPart(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }

func jwtHeader(algorithm string) string {
	return jwtPart(fmt.Sprintf(`{"alg":%q,"typ":"JWT"}`, algorithm))
}

// signHS256 appends the signature to "header.claims".
func signHS256(key []byte, unsigned string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(unsigned))
	return unsigned + "." + jwtPart(string(mac.Sum(nil)))
}

func TestJWTIsInterchangeableWithEtcds(t *testing.T) {
	t.Parallel()
	startWith := func(kind harness.Kind, flag string) (*harness.Server, client) {
		server, c := start(t, harness.Options{Kind: kind, Flags: []string{flag}})
		c.run(append(addUser("root", "root"), "Auth.AuthEnable")...)
		return server, c
	}
	keys, roots := signingKeys(t), map[string]client{}
	for method, key := range keys {
		server, etcd := startWith(harness.Etcd, jwtFlag(t, method, key))
		_, keelson := startWith(harness.Memory, jwtFlag(t, method, key))
		roots[method] = keelson.login("root")
		expectEqual(t, method+" to etcd", etcd.withToken(roots[method].token).call(putKey).err, success)
		expectEqual(t, method+" from etcd", keelson.withToken(etcd.login("root").token).call(putKey).err, success)
		server.Kill()
	}
	for method, root := range roots {
		root.run(getKey) // a cache of verified tokens must not admit the altered ones
		parts := strings.Split(root.token, ".")
		bad := map[string]string{
			"none":                   jwtHeader("none") + "." + parts[1] + ".",
			"no signature":           parts[0] + "." + parts[1] + ".",
			"short signature":        root.token[:len(root.token)-4],
			"other claims":           parts[0] + "." + jwtPart(`{"username":"root","revision":3}`) + "." + parts[2],
			"public key as HMAC key": signHS256(keys[method].public, jwtHeader("HS256")+"."+parts[1]),
		}
		for other, c := range roots {
			bad[other] = c.token
		}
		delete(bad, method)
		for name, token := range bad {
			expectEqual(t, name+" on "+method, root.withToken(token).call(getKey).err, invalidToken)
		}
	}
}

func TestJWTWithPublicKeyOnly(t *testing.T) {
	key := signingKeys(t)["ES256"]
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		issuer := newFixture(t, kind, jwtFlag(t, "ES256", signingKey{private: key.private}))
		verifier := newFixture(t, kind, jwtFlag(t, "ES256", signingKey{public: key.public})).anonymous
		verifier.withToken(issuer.login("reader").token).run(getKey)
		verifier.expect("Unknown: auth: token signing attempted with verify-only key", loginCommand("root", passwordOf("root")))
	})
}

// Tokens can come from another issuer that has the key.
func TestJWTClaims(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind, tokenType("jwt").flag(t, time.Hour))
		expand := strings.NewReplacer("$CURRENT", f.admin.run("Auth.AuthStatus").field("authRevision").String(),
			"$FUTURE", fmt.Sprint(time.Now().Add(time.Hour).Unix())).Replace
		for claims, want := range map[string]string{
			`{"username":"owner","revision":$CURRENT,"exp":$FUTURE}`:     success,
			`{"username":"owner","revision":$CURRENT.0,"exp":$FUTURE.5}`: success,
			`{"username":"owner","revision":$CURRENT,"aud":"other"}`:     success,
			`{"username":"owner","revision":$CURRENT,"exp":1}`:           invalidToken,
			`{"username":"owner","revision":$CURRENT,"exp":"never"}`:     invalidToken,
			`{"username":"owner","revision":$CURRENT,"nbf":$FUTURE}`:     invalidToken,
			`{"username":"owner","revision":1}`:                          oldRevision,
			`{"username":"owner","revision":0}`:                          userEmpty,
			`{"username":"stranger","revision":$CURRENT}`:                denied,
			`{"username":"","revision":$CURRENT}`:                        emptyNameError(kind),
			`{"username":"owner","revision":"$CURRENT"}`:                 invalidToken,
			`{"username":"owner"}`:                                       invalidToken,
			`{"username":1,"revision":$CURRENT}`:                         invalidToken,
			`[]`:                                                         invalidToken,
			strings.Repeat("[", 5000):                                    invalidToken,
		} {
			c := f.anonymous.withToken(signHS256([]byte(hmacKey), jwtHeader("HS256")+"."+jwtPart(expand(claims))))
			for _, command := range []string{getKey, putKey} {
				expectEqual(t, fmt.Sprintf("%s with %.80s", command, claims), c.call(command).err, want)
			}
		}
	})
}

// Any `typ` but "JWT" was rejected, such as that of an OAuth access token (RFC 9068).
func TestJWTHeaderCountsOnlyForItsAlgorithm(t *testing.T) {
	forEach(t, etcdAndNative, func(t *testing.T, kind harness.Kind) {
		f := newFixture(t, kind, tokenType("jwt").flag(t, time.Hour))
		claims := strings.Split(f.login("owner").token, ".")[1]
		for _, rest := range []string{``, `,"typ":"at+jwt"`, `,"typ":"application/at+jwt","kid":"1"`, `,"typ":""`, `,"typ":1`, `,"typ":null`} {
			token := signHS256([]byte(hmacKey), jwtPart(`{"alg":"HS256"`+rest+`}`)+"."+claims)
			expectEqual(t, rest, f.anonymous.withToken(token).call(getKey).err, success)
		}
	})
}
