// An operator with a mutating, a validating and a conversion webhook, for test_go_operators.py.
// It copies the title of each Website into a ConfigMap. Like controller-runtime, it listens on port 9443 by default.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

type object = map[string]any

type website struct {
	Metadata struct{ Name, UID string }
	Spec     struct {
		Title    string
		Replicas int
	}
}

var server string

func main() {
	port := flag.String("port", "9443", "")
	certs := flag.String("certs", filepath.Join(os.TempDir(), "k8s-webhook-server", "serving-certs"), "")
	delay := flag.Duration("delay", 0, "how long the webhook server takes to start")
	elects := flag.Bool("leader-elect", false, "")
	flag.Parse()
	config, _ := os.ReadFile(os.Getenv("KUBECONFIG"))
	server = regexp.MustCompile(`http://[\d.:]+`).FindString(string(config))
	call("GET", "/version", nil, nil)
	time.Sleep(*delay)

	http.HandleFunc("POST /mutate", admission(setDefaultTitle))
	http.HandleFunc("POST /validate", admission(validate))
	http.HandleFunc("POST /convert", convert)
	go func() {
		log.Fatal(http.ListenAndServeTLS("127.0.0.1:"+*port, *certs+"/tls.crt", *certs+"/tls.key", nil))
	}()
	for {
		if !*elects || holdsLease() {
			reconcile()
		}
		time.Sleep(15 * time.Second)
	}
}

func reconcile() {
	var list struct{ Items []website }
	call("GET", "/apis/example.com/v1/websites", nil, &list)
	for _, site := range list.Items {
		path := "/api/v1/namespaces/default/configmaps/" + site.Metadata.Name
		var page struct{ Data struct{ Title string } }
		if call("GET", path, nil, &page) && page.Data.Title == site.Spec.Title {
			continue
		}
		owner := object{"apiVersion": "example.com/v1", "kind": "Website", "name": site.Metadata.Name, "uid": site.Metadata.UID}
		metadata := object{"name": site.Metadata.Name, "ownerReferences": []object{owner}}
		body := object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": object{"title": site.Spec.Title}}
		call("PATCH", path+"?fieldManager=websites", body, nil)
	}
}

// holdsLease acquires or renews the Lease, which expires after 40 seconds.
func holdsLease() bool {
	path := "/apis/coordination.k8s.io/v1/namespaces/default/leases/websites"
	var lease struct {
		Spec struct {
			HolderIdentity string
			RenewTime      time.Time
		}
	}
	name := os.Getenv("HOSTNAME")
	call("GET", path, nil, &lease)
	if lease.Spec.HolderIdentity != name && time.Since(lease.Spec.RenewTime) < 40*time.Second {
		return false
	}
	spec := object{"holderIdentity": name, "renewTime": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")}
	body := object{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": object{"name": "websites"}, "spec": spec}
	return call("PATCH", path+"?fieldManager=websites", body, nil)
}

func call(method, path string, body, result any) bool {
	var data []byte
	if body != nil {
		data, _ = json.Marshal(body)
	}
	request, _ := http.NewRequest(method, server+path, bytes.NewReader(data))
	request.Header.Set("Content-Type", "application/apply-patch+yaml")
	response, err := (&http.Client{Timeout: 5 * time.Second}).Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode < 300 && (result == nil || json.NewDecoder(response.Body).Decode(result) == nil)
}

func admission(handle func(site website, old *website) object) http.HandlerFunc {
	return func(writer http.ResponseWriter, request *http.Request) {
		var review struct {
			Request struct {
				UID       string
				Object    website
				OldObject *website
			}
		}
		json.NewDecoder(request.Body).Decode(&review)
		response := handle(review.Request.Object, review.Request.OldObject)
		response["uid"] = review.Request.UID
		json.NewEncoder(writer).Encode(object{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
	}
}

// setDefaultTitle sends a request to the API server while that waits for the webhook.
func setDefaultTitle(site website, _ *website) object {
	var namespace struct{ Metadata struct{ Name string } }
	if site.Metadata.Name == "" || site.Spec.Title != "" || !call("GET", "/api/v1/namespaces/default", nil, &namespace) {
		return object{"allowed": true}
	}
	title := fmt.Sprintf("%s in %s", site.Metadata.Name, namespace.Metadata.Name)
	patch, _ := json.Marshal([]object{{"op": "add", "path": "/spec/title", "value": title}})
	return object{"allowed": true, "patchType": "JSONPatch", "patch": patch}
}

func validate(site website, old *website) object {
	if old != nil && old.Spec.Replicas != site.Spec.Replicas {
		return object{"allowed": false, "status": object{"code": 403, "message": "replicas is immutable"}}
	}
	return object{"allowed": true}
}

// convert renames spec.title of v1 to spec.heading of v2, and back.
func convert(writer http.ResponseWriter, request *http.Request) {
	var review struct {
		Request struct {
			UID, DesiredAPIVersion string
			Objects                []object
		}
	}
	json.NewDecoder(request.Body).Decode(&review)
	from, to := "title", "heading"
	if review.Request.DesiredAPIVersion == "example.com/v1" {
		from, to = to, from
	}
	for _, site := range review.Request.Objects {
		site["apiVersion"] = review.Request.DesiredAPIVersion
		if spec, ok := site["spec"].(object); ok && spec[from] != nil {
			spec[to] = spec[from]
			delete(spec, from)
		}
	}
	response := object{"uid": review.Request.UID, "result": object{"status": "Success"}, "convertedObjects": review.Request.Objects}
	json.NewEncoder(writer).Encode(object{"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview", "response": response})
}
