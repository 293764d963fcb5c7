package localkube

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

const probeInterval = 50 * time.Millisecond

// WriteReport is what a client saw that wrote to the API without interruption.
type WriteReport struct {
	Acknowledged, Failed int
	LongestPause         time.Duration // between two acknowledgements
}

// ProbeWrites adds entries to a temporary ConfigMap, one at a time, from before `action` until after it.
// It returns an error if the action failed or an acknowledged entry is missing in the end.
func (c *ControlPlane) ProbeWrites(ctx context.Context, action func() error) (WriteReport, error) {
	const collection = "/api/v1/namespaces/kube-system/configmaps"
	name := "write-probe-" + strings.ToLower(rand.Text())
	if _, err := c.Request(ctx, http.MethodPost, collection, "metadata: {name: "+name+"}"); err != nil {
		return WriteReport{}, err
	}
	probe := writeProbe{controlPlane: c, path: collection + "/" + name}
	done, result := make(chan struct{}), make(chan error)
	go func() { result <- probe.writeUntil(ctx, done) }()
	err := action()
	close(done)
	if err = errors.Join(err, <-result); err == nil {
		err = probe.verify(ctx)
	}
	_, deleteErr := c.Request(ctx, http.MethodDelete, probe.path, "")
	return probe.report, errors.Join(err, deleteErr)
}

type writeProbe struct {
	controlPlane *ControlPlane
	path         string
	acknowledged []string
	report       WriteReport
}

// writeUntil returns after the first acknowledgement of a write that began after `done` was closed.
func (p *writeProbe) writeUntil(ctx context.Context, done <-chan struct{}) error {
	previous, last := time.Now(), false
	for i := 0; ; i++ {
		select {
		case <-done:
			last, done = true, nil
		case <-time.After(probeInterval):
		}
		key := fmt.Sprint(i)
		if _, err := p.controlPlane.Request(ctx, http.MethodPatch, p.path, fmt.Sprintf(`{"data": {%q: ""}}`, key)); err != nil {
			p.report.Failed++
			if ctx.Err() != nil || time.Since(previous) > startTimeout {
				return fmt.Errorf("the API accepts no writes: %w", err)
			}
			continue
		}
		p.acknowledged = append(p.acknowledged, key)
		p.report.Acknowledged++
		p.report.LongestPause, previous = max(p.report.LongestPause, time.Since(previous)), time.Now()
		if last {
			return nil
		}
	}
}

func (p *writeProbe) verify(ctx context.Context) error {
	content, err := p.controlPlane.Request(ctx, http.MethodGet, p.path, "")
	if err != nil {
		return err
	}
	var stored struct{ Data map[string]string }
	if err := json.Unmarshal(content, &stored); err != nil {
		return err
	}
	for _, key := range p.acknowledged {
		if _, ok := stored.Data[key]; !ok {
			return fmt.Errorf("the acknowledged write number %s was lost", key)
		}
	}
	return nil
}
