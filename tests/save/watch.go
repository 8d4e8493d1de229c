// A watcher that uses Go's fsnotify, with viper's event filter.  See watchers.py.
package main

import (
	"crypto/md5"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/fsnotify/fsnotify"
)

func main() {
	watcher, err := fsnotify.NewWatcher()
	if err != nil {
		log.Fatal(err)
	}
	for _, directory := range os.Args[1:] {
		if err := watcher.Add(directory); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println("ready")
	for event := range watcher.Events {
		if event.Op&(fsnotify.Write|fsnotify.Create) == 0 || !strings.HasSuffix(event.Name, ".json") {
			continue
		}
		if content, err := os.ReadFile(event.Name); err == nil {
			fmt.Printf("%x %s\n", md5.Sum(content), event.Name)
		}
	}
}
