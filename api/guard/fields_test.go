package guard

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

const (
	post    = "POST / HTTP/1.1\r\n"
	chunked = post + "transfer-encoding: chunked\r\n\r\n"
)

func fields(n int) string { return strings.Repeat("a:\r\n", n) }

var fieldCases = map[string]struct {
	text string
	want error
}{
	"at the limit, twice": {strings.Repeat(post+fields(maxFields)+"\r\n", 2), nil},
	"lines in a body":     {post + "content-length: 800\r\n\r\n" + fields(200) + "\r\n", nil},
	"lines in a chunk":    {chunked + "320;a=b\r\n" + fields(200) + "\r\n0\r\nContent-Length: 9999\r\n\r\n", nil},
	"both lengths":        {post + "Content-Length: 9999\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", nil},
	"HTTP/1.0":            {"POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", nil},
	"above the limit":     {post + fields(maxFields+1), errManyFields},
	"bare line feeds":     {post + strings.Repeat("a:\n", maxFields+1), errManyFields},
	"trailer":             {chunked + "0\r\n" + fields(maxFields), errManyFields},
	"announced trailer":   {post + "Trailer: " + strings.Repeat("a,", maxFields) + "\r\n", errManyFields},
	"folded length":       {post + "A: b\r\n Content-Length: 9999\r\n", errFraming},
	"padded length":       {post + fmt.Sprintf("Content-Length: %099d\r\n", 5), errFraming},
	"bad chunk":           {chunked + "-1\r\n", errFraming},
}

func TestFieldCounter_CountsEachRequestHoweverItIsSplit(t *testing.T) {
	for name, c := range fieldCases {
		for _, size := range []int{1, 2, 7, 4096} {
			var f fieldCounter
			var err error
			for piece := range slices.Chunk([]byte(c.text), size) {
				if _, err = f.scan(piece); err != nil {
					break
				}
			}
			if err != c.want {
				t.Errorf("%s in pieces of %d: %v, want %v", name, size, err, c.want)
			}
		}
	}
}

// FuzzFieldCounter checks that a request ends for the counter where it ends for net/http.
func FuzzFieldCounter(f *testing.F) {
	for _, c := range fieldCases {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		source := strings.NewReader(text)
		buffer := bufio.NewReader(source)
		r, err := http.ReadRequest(buffer)
		if err != nil || r.ProtoMajor != 1 {
			return
		}
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		var c fieldCounter
		_, err = c.scan([]byte(text[:len(text)-source.Len()-buffer.Buffered()]))
		if err == nil && !c.endsAfter(1) {
			t.Errorf("after the request: %+v", c)
		}
	})
}
