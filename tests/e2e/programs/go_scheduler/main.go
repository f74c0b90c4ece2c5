// A scheduler that binds every Pod to the first node, for test_go_labs.py.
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

type object struct {
	Metadata struct{ Name, Namespace string }
	Spec     struct{ NodeName, SchedulerName string }
}

func main() {
	// Virtual time has to wait for a child process that is still working.
	config, _ := exec.Command("sh", "-c", `i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; cat "$KUBECONFIG"`).Output()
	api := regexp.MustCompile(`http://[\d.:]+`).FindString(string(config)) + "/api/v1"
	if len(os.Args) > 1 {
		panic(os.Args[1])
	}
	for ; ; time.Sleep(2 * time.Second) {
		nodes := list(api + "/nodes")
		for _, pod := range list(api + "/pods") {
			if pod.Spec.NodeName == "" && pod.Spec.SchedulerName == "my-scheduler" && len(nodes) > 0 {
				bind(api+"/namespaces/"+pod.Metadata.Namespace, pod.Metadata.Name, nodes[0].Metadata.Name)
			}
		}
	}
}

func list(url string) []object {
	var listed struct{ Items []object }
	if response, err := http.Get(url); err == nil {
		json.NewDecoder(response.Body).Decode(&listed)
		response.Body.Close()
	}
	return listed.Items
}

func bind(namespace, name, node string) {
	fmt.Println("selected", node, "for", name)
	binding := fmt.Sprintf(`{"metadata": {"name": %q}, "target": {"kind": "Node", "name": %q}}`, name, node)
	if response, err := http.Post(namespace+"/bindings", "application/json", strings.NewReader(binding)); err == nil {
		response.Body.Close()
	}
}
