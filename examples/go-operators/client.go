package main

// A minimal API client. A real operator uses client-go.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"time"
)

type object = map[string]any

var (
	server      string
	client      = http.Client{Timeout: 5 * time.Second}
	errNotFound = errors.New("not found")
)

// connect reads the server's address from $KUBECONFIG, which kubesim writes as JSON.
func connect() {
	var config struct {
		Clusters []struct{ Cluster struct{ Server string } }
	}
	data, err := os.ReadFile(os.Getenv("KUBECONFIG"))
	if err != nil || json.Unmarshal(data, &config) != nil || len(config.Clusters) == 0 {
		log.Fatal("start this program with `kubesim test operator`")
	}
	server = config.Clusters[0].Cluster.Server
}

// call sends a request, and decodes the response into result unless that is nil.
func call(method, path, contentType string, body, result any) error {
	var data []byte
	if body != nil {
		data, _ = json.Marshal(body)
	}
	request, err := http.NewRequest(method, server+path, bytes.NewReader(data))
	if err != nil {
		return err
	}
	if body != nil {
		request.Header.Set("Content-Type", contentType)
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	data, err = io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusNotFound:
		return errNotFound
	case response.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s", method, path, response.Status)
	case result == nil:
		return nil
	}
	return json.Unmarshal(data, result)
}

func get(path string, result any) error {
	return call("GET", path, "", nil, result)
}

func create(path string, body, result any) error {
	return call("POST", path, "application/json", body, result)
}

func update(path string, body any) error {
	return call("PUT", path, "application/json", body, nil)
}

func patch(path string, body any) error {
	return call("PATCH", path, "application/merge-patch+json", body, nil)
}

// apply creates or updates an object with server-side apply.
func apply(path string, body any) error {
	return call("PATCH", path+"?fieldManager=websites&force=true", "application/apply-patch+yaml", body, nil)
}

// remove deletes an object if it exists.
func remove(path string) error {
	if err := call("DELETE", path, "", nil, nil); !errors.Is(err, errNotFound) {
		return err
	}
	return nil
}
