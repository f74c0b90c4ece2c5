// Asks kubesim to lose the answer of the next create, and shows what a client then sees.
//
//	kubectl proxy &
//	go run faults.go http://127.0.0.1:8001
//
// In an envtest suite no proxy is needed: post with the client of rest.HTTPClientFor(cfg) to cfg.Host.
package main

import (
	"fmt"
	"net/http"
	"os"
	"strings"
)

func post(path, body string) string {
	answer, err := http.Post(os.Args[1]+path, "application/json", strings.NewReader(body))
	if err != nil {
		return "failed"
	}
	defer answer.Body.Close()
	if answer.StatusCode >= 500 {
		return "failed" // A proxy reports a broken connection so.
	}
	return fmt.Sprint(answer.StatusCode)
}

func main() {
	post("/kubesim/v1/faults", `{"do": "lost-answers", "verb": "create", "resource": "configmaps"}`)
	for try := 0; try < 2; try++ { // "failed", then 409: the first one has taken effect.
		fmt.Println(post("/api/v1/namespaces/default/configmaps", `{"metadata": {"name": "from-go"}}`))
	}
}
