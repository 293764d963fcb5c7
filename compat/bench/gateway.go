package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
)

const gatewayGet = "gateway get"

// runGatewayGet reads single objects as JSON over HTTP/1.1, with one connection per caller.
func runGatewayGet(t *target, size sizes) (sample, error) {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}, Timeout: callTimeout}
	defer client.CloseIdleConnections()
	value := base64.StdEncoding.EncodeToString([]byte(t.value))
	return measured(t, calls(callers, size.gets/5, func(_ context.Context, _, i int) error {
		key := base64.StdEncoding.EncodeToString([]byte(objectKey(listPrefix, i%size.listed)))
		response, err := client.Post(t.server.ClientURL+"/v3/kv/range", "application/json",
			strings.NewReader(`{"key":"`+key+`"}`))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err == nil && !strings.Contains(string(body), value) {
			err = fmt.Errorf("unexpected response %s: %.200s", response.Status, body)
		}
		return err
	}))
}
