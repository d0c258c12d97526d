package api

import (
	"net/http"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"
	"github.com/labstack/echo/v4"
)

// newCompressor returns middleware that compresses answers of 1 kB or more with gzip, if the client accepts that. It
// does so as they are written, and at the fastest level, since a matrix may have gigabytes.
func newCompressor() echo.MiddlewareFunc {
	wrap, err := gzhttp.NewWrapper(gzhttp.CompressionLevel(gzip.BestSpeed), gzhttp.EnableZstd(false))
	if err != nil {
		panic(err) // the options are constants
	}
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) (err error) {
			response := c.Response()
			plain := response.Writer
			defer func() { response.Writer = plain }() // the answer to an error is written later
			wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				response.Writer = w
				err = next(c)
			}))(plain, c.Request())
			return err
		}
	}
}
