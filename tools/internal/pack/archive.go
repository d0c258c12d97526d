// Package pack makes reproducible archives, and sets the images of the chart before it is packed.
package pack

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"
)

// Archive writes the files below a folder, in order of their names and with nothing of this machine in the headers.
func Archive(file, folder, prefix string, at time.Time) (err error) {
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() {
		if e := out.Close(); err == nil {
			err = e
		}
	}()
	zipped := gzip.NewWriter(out)
	w := tar.NewWriter(zipped)
	err = filepath.WalkDir(folder, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		return add(w, folder, name, prefix, at)
	})
	if err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return zipped.Close()
}

func add(w *tar.Writer, folder, name, prefix string, at time.Time) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	rel, err := filepath.Rel(folder, name)
	if err != nil {
		return err
	}
	mode := int64(0o644)
	if info.Mode()&0o111 != 0 {
		mode = 0o755
	}
	if err := w.WriteHeader(&tar.Header{Name: path.Join(prefix, filepath.ToSlash(rel)), Mode: mode, Size: info.Size(),
		ModTime: at, Format: tar.FormatUSTAR}); err != nil {
		return err
	}
	in, err := os.Open(name)
	if err != nil {
		return err
	}
	defer in.Close() // it is only read
	_, err = io.Copy(w, in)
	return err
}
