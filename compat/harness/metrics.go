package harness

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Metrics is the server's page of metrics, as it stands.
func (s *Server) Metrics() (string, error) { return s.Get("/metrics") }

// Metric is the value of one series, named as on the page of metrics.
func (s *Server) Metric(series string) (float64, error) {
	page, err := s.Metrics()
	if err != nil {
		return 0, err
	}
	_, rest, found := strings.Cut(page, "\n"+series+" ")
	if !found {
		return 0, fmt.Errorf("harness: %s has no metric %s", s.Kind, series)
	}
	value, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(value, 64)
}

// Get is what the server answers on a path of plain HTTP; an error for any status but 200.
func (s *Server) Get(path string) (string, error) {
	config, err := s.clientTLS()
	if err != nil {
		return "", err
	}
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	answer, err := client.Get(s.ClientURL + path)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("harness: %s: %s: %s", path, answer.Status, text)
	}
	return string(text), err
}
