package main

import "log"

// Bug: the error is only logged, so the ConfigMap stays outdated until the Website changes again.
func logErrors(site Website) error {
	if err := site.applyPage(site.Metadata.Name); err != nil {
		log.Print("cannot write the ConfigMap: ", err)
	}
	return nil
}

// Repaired: the controller retries a reconcile that returns an error.
func returnErrors(site Website) error {
	return site.applyPage(site.Metadata.Name)
}
