package main

// Bug: the status says that the work is done before it is. After a crash in between, the work is skipped.
func writeStatusFirst(site Website) error {
	if site.Status.ObservedGeneration == site.Metadata.Generation {
		return nil
	}
	if err := site.setStatus(object{"observedGeneration": site.Metadata.Generation}); err != nil {
		return err
	}
	return site.applyPage(site.Metadata.Name)
}

// Repaired: the status is written last.
func writeStatusLast(site Website) error {
	if site.Status.ObservedGeneration == site.Metadata.Generation {
		return nil
	}
	if err := site.applyPage(site.Metadata.Name); err != nil {
		return err
	}
	return site.setStatus(object{"observedGeneration": site.Metadata.Generation})
}
