package main

type Metadata struct {
	Name, Namespace, UID, ResourceVersion, DeletionTimestamp string
	Generation                                               int
	Finalizers                                               []string
}

// Website is the custom resource. The operators store its title in a ConfigMap.
type Website struct {
	Metadata Metadata
	Spec     struct{ Title string }
	Status   struct {
		ConfigMap          string
		ObservedGeneration int
	}
}

func (site Website) path() string {
	return "/apis/example.com/v1/namespaces/" + site.Metadata.Namespace + "/websites/" + site.Metadata.Name
}

func (site Website) configMaps() string {
	return "/api/v1/namespaces/" + site.Metadata.Namespace + "/configmaps"
}

// page is the desired ConfigMap. The Website owns it, so the garbage collector deletes it with the Website.
func (site Website) page(metadata object) object {
	metadata["ownerReferences"] = []object{
		{"apiVersion": "example.com/v1", "kind": "Website", "name": site.Metadata.Name, "uid": site.Metadata.UID},
	}
	return object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": object{"title": site.Spec.Title}}
}

func (site Website) applyPage(name string) error {
	return apply(site.configMaps()+"/"+name, site.page(object{"name": name}))
}

func (site Website) setStatus(status object) error {
	return patch(site.path()+"/status", object{"status": status})
}

// setFinalizers fails with a conflict if another client has changed the Website since it was read.
func (site Website) setFinalizers(finalizers ...string) error {
	metadata := object{"finalizers": finalizers, "resourceVersion": site.Metadata.ResourceVersion}
	return patch(site.path(), object{"metadata": metadata})
}
