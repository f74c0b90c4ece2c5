package main

// These operators keep a DNS record in another namespace, where an owner reference cannot point to the Website.

// Bug: once the finalizer is removed, the Website is gone. If the delete then fails, nothing retries it.
func removeFinalizerFirst(site Website) error {
	if site.Metadata.DeletionTimestamp == "" {
		return applyRecord(site)
	}
	if err := site.setFinalizers(); err != nil {
		return err
	}
	return remove(recordPath(site))
}

// Repaired: the Website stays until the cleanup has succeeded.
func removeFinalizerLast(site Website) error {
	if site.Metadata.DeletionTimestamp == "" {
		return applyRecord(site)
	}
	if err := remove(recordPath(site)); err != nil {
		return err
	}
	return site.setFinalizers()
}

func applyRecord(site Website) error {
	if len(site.Metadata.Finalizers) == 0 {
		if err := site.setFinalizers("example.com/dns"); err != nil {
			return err
		}
	}
	metadata := object{"name": "dns-" + site.Metadata.Name}
	return apply(recordPath(site), object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
}

func recordPath(site Website) string {
	return "/api/v1/namespaces/kube-public/configmaps/dns-" + site.Metadata.Name
}
