// Five small operators for the kind Website, each with one common bug and a repaired twin.
// They use only the standard library. README.md shows how kubesim finds the bugs.
package main

import (
	"flag"
	"log"
)

func main() {
	repaired := flag.Bool("repaired", false, "run the repaired twin")
	flag.Parse()
	connect()

	operators := map[string]struct{ faulty, repaired func() }{
		"duplicate":     {controller(createWithGeneratedName), controller(createWithFixedName)},
		"finalizer":     {controller(removeFinalizerFirst), controller(removeFinalizerLast)},
		"no-retry":      {controller(logErrors), controller(returnErrors)},
		"status-first":  {controller(writeStatusFirst), controller(writeStatusLast)},
		"former-leader": {continueWithoutLease, exitWithoutLease},
	}
	operator, ok := operators[flag.Arg(0)]
	if !ok {
		log.Fatal("usage: operators [--repaired] duplicate|finalizer|no-retry|status-first|former-leader")
	}
	if *repaired {
		operator.repaired()
	} else {
		operator.faulty()
	}
}
