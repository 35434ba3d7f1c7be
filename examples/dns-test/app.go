// A sound program for `router-hosts dev --test`: sends an HTTP request to db.lan:18000 three times a second.
package main

import (
	"log"
	"net/http"
	"time"
)

func main() {
	// The client looks the name up for each new connection, and tries all its addresses.
	client := http.Client{Timeout: 5 * time.Second}
	for range time.Tick(300 * time.Millisecond) {
		response, err := client.Head("http://db.lan:18000/")
		if err != nil {
			log.Print(err)
			continue
		}
		response.Body.Close()
	}
}
