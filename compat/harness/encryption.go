package harness

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// WriteEncryptionConfig atomically replaces an EncryptionConfiguration. `selector` is the YAML line that chooses the
// data, such as "resources: [secrets]". The first key encrypts. A key's secret is the SHA-256 of its name; the stores
// in tests/released depend on that.
func WriteEncryptionConfig(path, selector string, keys ...string) error {
	text := "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n- " + selector + "\n  providers:\n"
	for _, name := range keys {
		secret := sha256.Sum256([]byte(name))
		text += fmt.Sprintf("  - secretbox: {keys: [{name: %s, secret: %q}]}\n", name, base64.StdEncoding.EncodeToString(secret[:]))
	}
	if err := os.WriteFile(path+".tmp", []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(path+".tmp", path)
}

// Encryption runs `keelson encryption` of the server's own binary against it and returns the output.
func (s *Server) Encryption(command string, flags ...string) (string, error) {
	arguments := append([]string{"encryption", command, "--endpoint=" + s.ClientURL}, flags...)
	if command == "rotate" {
		arguments = append(arguments, "--cluster=false") // it is about this server alone
	}
	if s.TLS != nil {
		arguments = append(arguments, s.TLS.ClientFlags()...)
	}
	output, err := exec.Command(s.Binary, arguments...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("keelson encryption %s at %s: %w: %s", command, s.Name, err, output)
	}
	return string(output), err
}

// AwaitOnlyKey waits until re-encryption is complete and the status shows this key of WriteEncryptionConfig alone.
func (s *Server) AwaitOnlyKey(name string, timeout time.Duration) error {
	return Poll(timeout, func() error {
		report, err := s.Encryption("status", "-w", "json")
		uses := strings.Count(report, `"key":"secretbox/`+name+"/")
		alone := err == nil && uses > 0 && uses == strings.Count(report, `"key":`)
		return Expect(alone && strings.Contains(report, `"conforms":true`), "%s does not use %s alone: %s", s.Name, name, report)
	})
}
