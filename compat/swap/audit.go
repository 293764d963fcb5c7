package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"keelson/compat/kube"
)

// The audit log has the time of every request to the microsecond, which the API server's histograms do not. The policy
// leaves out what the API server asks of itself, and watches, whose duration is no latency.
const (
	auditFile   = "audit.jsonl"
	auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived, ResponseStarted]
rules:
- {level: None, users: [system:apiserver]}
- {level: None, verbs: [watch]}
- {level: None, nonResourceURLs: ["*"]}
- {level: Metadata}
`
)

func auditFlags(dir string) ([]string, error) {
	policy := filepath.Join(dir, "audit.yaml")
	const neverRotate = "--audit-log-maxsize=1000000" // megabytes
	flags := []string{"--audit-policy-file=" + policy, "--audit-log-path=" + filepath.Join(dir, auditFile), neverRotate}
	return flags, os.WriteFile(policy, []byte(auditPolicy), 0o600)
}

// request is one that the API server has answered.
type request struct {
	verb     string
	resource string // its plural alone, as in "deployments"
	name     string // as in "patch deployments.apps/status"
	received time.Time
	took     time.Duration
	failed   bool // by a fault or an overload of the server
	refused  bool // before the API server needed the store
	// acceptsOld is whether it names a resource version, which lets the watch cache answer a get.
	acceptsOld bool
}

var refusals = []int{http.StatusBadRequest, http.StatusForbidden, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity,
	http.StatusTooManyRequests}

type auditEvent struct {
	Verb, RequestURI string
	ObjectRef        struct{ Resource, APIGroup, Subresource string }
	ResponseStatus   struct {
		Code    int
		Message string
	}
	RequestReceivedTimestamp, StageTimestamp time.Time
}

func (e auditEvent) request() request {
	name := e.Verb + " " + e.ObjectRef.Resource
	if e.ObjectRef.APIGroup != "" {
		name += "." + e.ObjectRef.APIGroup
	}
	if e.ObjectRef.Subresource != "" {
		name += "/" + e.ObjectRef.Subresource
	}
	uri, err := url.ParseRequestURI(e.RequestURI)
	return request{
		verb: e.Verb, resource: e.ObjectRef.Resource, name: name,
		received: e.RequestReceivedTimestamp, took: e.StageTimestamp.Sub(e.RequestReceivedTimestamp),
		failed:     kube.IsServerFailure(e.ResponseStatus.Code, e.ResponseStatus.Message),
		refused:    slices.Contains(refusals, e.ResponseStatus.Code),
		acceptsOld: err == nil && uri.Query().Get("resourceVersion") != "",
	}
}

func readAuditLog(dir string) (requests []request, err error) {
	file, err := os.Open(filepath.Join(dir, auditFile))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	for events := json.NewDecoder(bufio.NewReader(file)); ; {
		var event auditEvent
		err := events.Decode(&event)
		if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) { // controllers may still be writing
			return requests, nil
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the API server's audit log: %w", err)
		}
		requests = append(requests, event.request())
	}
}
