// A scheduler that binds every Pod to node-1, for test_go_labs.py.
package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

type pod struct {
	Metadata struct{ Name string }
	Spec     struct{ NodeName, SchedulerName string }
}

func main() {
	// Virtual time has to wait for a child process that is still working.
	config, _ := exec.Command("sh", "-c", `i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; cat "$KUBECONFIG"`).Output()
	namespace := regexp.MustCompile(`http://[\d.:]+`).FindString(string(config)) + "/api/v1/namespaces/default"
	if len(os.Args) > 1 {
		panic(os.Args[1])
	}
	for ; ; time.Sleep(2 * time.Second) {
		var pods struct{ Items []pod }
		if response, err := http.Get(namespace + "/pods"); err == nil {
			json.NewDecoder(response.Body).Decode(&pods)
			response.Body.Close()
		}
		for _, each := range pods.Items {
			if each.Spec.NodeName == "" && each.Spec.SchedulerName == "my-scheduler" {
				bind(namespace, each.Metadata.Name)
			}
		}
	}
}

func bind(namespace, name string) {
	fmt.Println("selected node-1 for", name)
	binding := fmt.Sprintf(`{"metadata": {"name": %q}, "target": {"kind": "Node", "name": "node-1"}}`, name)
	if response, err := http.Post(namespace+"/bindings", "application/json", strings.NewReader(binding)); err == nil {
		response.Body.Close()
	}
}
