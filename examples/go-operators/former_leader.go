package main

import (
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"time"
)

// The defaults of client-go's leader election.
const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second
	leases        = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
)

// Bug: a leader that cannot renew its Lease keeps reconciling, while another replica takes over.
func continueWithoutLease() {
	lead(controller(returnErrors))
	log.Print("leader election lost")
	select {}
}

// Repaired: it exits, and waits for the Lease again after its restart.
func exitWithoutLease() {
	lead(controller(returnErrors))
	log.Fatal("leader election lost")
}

// lead waits for the Lease, starts work, and returns when it cannot renew the Lease in time.
func lead(work func()) {
	candidate := candidate{identity: fmt.Sprint(rand.Uint64())}
	for candidate.acquireOrRenew() != nil {
		time.Sleep(retryPeriod)
	}
	log.Print("acquired the Lease")
	go work()
	deadline := time.NewTimer(renewDeadline)
	go func() {
		for range time.Tick(retryPeriod) {
			if candidate.acquireOrRenew() == nil {
				deadline.Reset(renewDeadline)
			}
		}
	}()
	<-deadline.C
}

type candidate struct {
	identity        string
	observedVersion string
	observedAt      time.Time
}

func (c *candidate) acquireOrRenew() error {
	var lease struct {
		Metadata Metadata
		Spec     struct{ HolderIdentity string }
	}
	metadata := object{"name": "websites"}
	spec := object{"holderIdentity": c.identity, "renewTime": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")}
	mine := object{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec}
	err := get(leases+"/websites", &lease)
	if errors.Is(err, errNotFound) {
		return create(leases, mine, nil)
	}
	if err != nil {
		return err
	}
	if lease.Metadata.ResourceVersion != c.observedVersion {
		c.observedVersion = lease.Metadata.ResourceVersion
		c.observedAt = time.Now()
	}
	if lease.Spec.HolderIdentity != c.identity && time.Since(c.observedAt) < leaseDuration {
		return errors.New("another replica holds the Lease")
	}
	metadata["resourceVersion"] = lease.Metadata.ResourceVersion
	return update(leases+"/websites", mine)
}
