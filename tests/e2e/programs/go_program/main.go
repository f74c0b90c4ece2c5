// Programs that behave in unusual ways, for test_go_operators.py.
package main

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"time"
)

func main() {
	config, _ := os.ReadFile(os.Getenv("KUBECONFIG"))
	server := regexp.MustCompile(`http://[\d.:]+`).FindString(string(config))
	http.Get(server + "/version")
	switch os.Args[1] {
	case "clock":
		for range 3 {
			fmt.Println(time.Now().UTC().Format(time.DateTime))
			time.Sleep(time.Minute)
		}
	case "busy":
		for {
		}
	case "polling":
		for {
			if response, err := http.Get(server + "/api/v1/pods"); err == nil {
				response.Body.Close()
			}
		}
	case "short-sleep":
		time.Sleep(500 * time.Microsecond)
	case "panic":
		descend(30)
	case "flaky": // It fails at its first four starts, which it counts in a file.
		starts, _ := os.ReadFile(os.Args[2])
		os.WriteFile(os.Args[2], append(starts, '.'), 0o600)
		if len(starts) < 4 {
			os.Exit(1)
		}
	}
	time.Sleep(1000 * time.Hour)
}

func descend(depth int) {
	if depth == 0 {
		panic("the cache is nil")
	}
	descend(depth - 1)
}
