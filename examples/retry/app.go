// An application for dns-test.sh: looks db.lan up until that succeeds. With --no-retry, it gives up at once.
package main

import (
	"flag"
	"fmt"
	"net"
	"os"
	"time"
)

func main() {
	noRetry := flag.Bool("no-retry", false, "give up after the first failed lookup")
	flag.Parse()
	fmt.Println(resolve("db.lan", !*noRetry))
}

func resolve(name string, retries bool) string {
	for {
		addresses, err := net.LookupHost(name)
		if err == nil {
			return addresses[0]
		}
		fmt.Fprintf(os.Stderr, "cannot resolve %s: %v\n", name, err)
		if !retries {
			os.Exit(1)
		}
		time.Sleep(200 * time.Millisecond)
	}
}
