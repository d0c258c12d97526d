package sim_test

import (
	"testing"

	"netchecker/test/support/gc"
)

func TestMain(m *testing.M) {
	gc.Relax()
	m.Run()
}
