package main

import (
	"os"
	"path/filepath"

	"keelson/compat/harness"
)

// sealedCreate is what -only calls this part by.
const sealedCreate = "protected"

const protectPods = `{"apiVersion":"apiserver.config.k8s.io/v1","kind":"EncryptionConfiguration","resources":[
{"resources":["pods"],"providers":[{"aesgcm":{"keys":[{"name":"key1","secret":"MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="}]}}]}]}`

// protected holds creates of objects that Keelson encrypts against those of others: two of its servers, one of them
// with a configuration.
func protected(size sizes) (bool, error) {
	root, err := os.MkdirTemp(*folder, "keelson-bench-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(root)
	file := filepath.Join(root, "encryption.json")
	if err := os.WriteFile(file, []byte(protectPods), 0o600); err != nil {
		return false, err
	}
	create := phase{"create", settledInAll(runCreate)}
	r := newRunner([]contender{
		{"plain", harness.Options{Kind: harness.Native}, nil},
		{"encrypted", harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + file}}, nil},
	}, []phase{create}, []goal{{create.name, "create of an encrypted object: CPU us", cpuOf, atMost(1.3)}})
	return r.compareVariants(sealedCreate, "Encryption at rest", size)
}
