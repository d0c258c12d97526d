package sim_test

import (
	"testing"

	"netchecker/test/gc"
)

func TestMain(m *testing.M) {
	gc.Relax()
	m.Run()
}
