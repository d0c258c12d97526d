package main

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestIncompatible_ReportsBreaksButNotAdditions(t *testing.T) {
	module := func(source string) string {
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			"go.mod": {Data: []byte("module m\ngo 1.26\n")},
			"m.go":   {Data: []byte("package m\n" + source)},
		})
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	got, err := incompatible(module(`
		type Kind int
		const (A Kind = iota; B; Kinds = 2)
		const Header = "one"
		type Counts struct{ ByKind [Kinds]int; Total int }
		type Before struct{}
		func Gone() {}`,
	), module(`
		type Kind int
		const (A Kind = iota; Inserted; B; Kinds = 3)
		const Header = "two"
		type Counts struct{ ByKind [Kinds]int; Total uint; Added int }
		type After struct{}
		type Before = After`,
	), []string{"."})
	want := []string{
		"m.B: value changed from 1 to 2",
		"m.Counts.Total: changed from int to uint",
		"m.Gone: removed",
		`m.Header: value changed from "one" to "two"`,
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}

func TestIncompatible_LetsOnlyInternalPackagesMove(t *testing.T) {
	module := func(hidden, public, renamed string) string {
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			"go.mod":         {Data: []byte("module m\ngo 1.26\n")},
			hidden + "/a.go": {Data: []byte("package hidden\ntype T struct{}\ntype U struct{}")},
			public + "/a.go": {Data: []byte("package public\ntype T struct{}")},
			"m.go": {Data: []byte(`package m
				import ("m/` + hidden + `"; "m/` + public + `")
				func Hidden() *hidden.T { return nil }
				func Public() *public.T { return nil }
				func Renamed() *hidden.` + renamed + ` { return nil }`)},
		})
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	before, after := module("internal/hidden", "a/public", "T"), module("b/hidden", "b/public", "U")
	got, err := incompatible(before, after, []string{"."})
	want := []string{
		"m.Public: changed from func() *m/a/public.T to func() *m/b/public.T",
		"m.Renamed: changed from func() *m/internal/hidden.T to func() *m/b/hidden.U",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}
