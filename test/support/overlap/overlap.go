// Package overlap is for packages whose parallel tests mostly wait for timers and sockets.
package overlap

import "flag"

// Allow raises the default of go test -parallel, which is the number of processors. TestMain calls it before the flags
// are parsed, so the command line still wins.
func Allow() {
	if err := flag.Set("test.parallel", "16"); err != nil {
		panic(err)
	}
}
