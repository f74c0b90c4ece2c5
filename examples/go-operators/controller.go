package main

// A minimal controller: a watch, a work queue and one worker. A real operator uses controller-runtime.

import (
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"time"
)

const retryDelay = 2 * time.Second

// controller returns a function that reconciles a Website whenever it changes, and again after an error.
func controller(reconcile func(Website) error) func() {
	return func() {
		queue := make(chan string, 100)
		go func() {
			for {
				log.Print("the watch has ended: ", watch(queue))
				time.Sleep(retryDelay)
			}
		}()
		for path := range queue {
			var site Website
			err := get(path, &site)
			if errors.Is(err, errNotFound) {
				continue
			}
			if err == nil {
				err = reconcile(site)
			}
			if err != nil {
				log.Print("will retry: ", err)
				time.AfterFunc(retryDelay, func() { queue <- path })
			}
		}
	}
}

// watch adds the path of every Website to the queue: first of those that exist, then of those that change.
func watch(queue chan<- string) error {
	response, err := http.Get(server + "/apis/example.com/v1/websites?watch=true")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	events := json.NewDecoder(response.Body)
	for {
		var event struct{ Object Website }
		if err := events.Decode(&event); err != nil {
			return err
		}
		if event.Object.Metadata.Name == "" {
			return errors.New("the server sent an error")
		}
		queue <- event.Object.path()
	}
}
