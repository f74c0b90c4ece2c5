package main

// Bug: if the operator crashes after the create, or the response is lost, the status does not have the generated name.
// The next reconcile creates a second ConfigMap.
func createWithGeneratedName(site Website) error {
	if site.Status.ConfigMap != "" {
		return site.applyPage(site.Status.ConfigMap)
	}
	var created struct{ Metadata Metadata }
	page := site.page(object{"generateName": site.Metadata.Name + "-"})
	if err := create(site.configMaps(), page, &created); err != nil {
		return err
	}
	return site.setStatus(object{"configMap": created.Metadata.Name})
}

// Repaired: the name follows from the Website, so repeating the write is harmless.
func createWithFixedName(site Website) error {
	if err := site.applyPage(site.Metadata.Name); err != nil {
		return err
	}
	return site.setStatus(object{"configMap": site.Metadata.Name})
}
