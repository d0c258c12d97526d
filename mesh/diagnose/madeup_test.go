package diagnose

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"runtime/debug"
	"testing"
	"time"

	"netchecker/probe/evidence"
	"netchecker/test/support/sweep"
)

// forger changes what an agent read of its node, as one that lies may: the types hold anything.
type forger struct {
	rng *rand.Rand
	// share is how many of all values it changes.
	share float64
}

func (f *forger) isHit() bool { return f.rng.Float64() < f.share }

func pick[T any](f *forger, list ...T) T { return list[f.rng.IntN(len(list))] }

func (f *forger) change(v reflect.Value) {
	switch v.Interface().(type) {
	case netip.Addr:
		if f.isHit() {
			v.Set(reflect.ValueOf(f.addr()))
		}
		return
	case netip.Prefix:
		if f.isHit() {
			addr := f.addr()
			v.Set(reflect.ValueOf(netip.PrefixFrom(addr, f.rng.IntN(addr.BitLen()+1))))
		}
		return
	case time.Time:
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Slice:
		f.changeList(v)
	case reflect.Struct:
		for _, field := range v.Fields() {
			f.change(field)
		}
	case reflect.Array:
		for i := range v.Len() {
			f.change(v.Index(i))
		}
	case reflect.Map:
		f.changeMap(v)
	default:
		if f.isHit() {
			f.changeOne(v)
		}
	}
}

// changeList leaves what others may share as it is.
func (f *forger) changeList(v reflect.Value) {
	switch {
	case v.IsNil():
	case f.isHit():
		v.SetZero()
	case v.Kind() == reflect.Pointer:
		fresh := reflect.New(v.Type().Elem())
		fresh.Elem().Set(v.Elem())
		v.Set(fresh)
		f.change(v.Elem())
	default:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		for i := range v.Len() {
			f.change(v.Index(i))
		}
	}
}

func (f *forger) changeMap(v reflect.Value) {
	fresh := reflect.MakeMap(v.Type())
	for _, key := range v.MapKeys() {
		value := reflect.New(v.Type().Elem()).Elem()
		value.Set(v.MapIndex(key))
		f.change(value)
		fresh.SetMapIndex(key, value)
	}
	v.Set(fresh)
}

func (f *forger) changeOne(v reflect.Value) {
	switch {
	case v.CanInt():
		v.SetInt(pick(f, 0, 1, -1, 1500, math.MinInt64, int64(math.MaxInt64)))
	case v.CanUint():
		v.SetUint(pick(f, 0, 1, 255, 8472, uint64(math.MaxUint64)))
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(pick(f, "", "eth0", "cni0", "flannel.1", "lo", "bridge", "vxlan", "veth", "wireguard",
			"netem", "drop"))
	}
}

func (f *forger) addr() netip.Addr {
	return pick(f, netip.Addr{}, netip.IPv4Unspecified(), netip.IPv6Unspecified(), podAddr(1), hostAddr(2), vtepIP(0),
		netip.MustParseAddr("fe80::1"))
}

// TestNothingMadeUpMakesDiagnosisPanic has the agents of one node make up what they read, while something fails there
// or elsewhere: the server ran no longer than until the next row of such an agent.
func TestNothingMadeUpMakesDiagnosisPanic(t *testing.T) {
	sweep.Only(t)
	faults := shownFaults()
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 3))
		f, forger := faults[rng.IntN(len(faults))], &forger{rng, []float64{0.003, 0.03, 0.3}[seed%3]}
		n := f.least + rng.IntN(3)
		k, liar := rng.IntN(n), rng.IntN(n)
		o := (k + 1 + rng.IntN(n-1)) % n
		w := newWorld(t, n, nil)
		w.services, w.evidence, w.madeUp = true, true, true
		w.start()
		w.inject(fault{
			path:   func(from, to place) (effect, bool) { return f.path(k, o, from, to) },
			silent: func(at place) bool { return f.silent != nil && f.silent(k, at) },
			evidence: func(at place, s *evidence.Snapshot) {
				if f.evidence(w, k, o, at, s); at.node != liar {
					return
				}
				forger.change(reflect.ValueOf(s).Elem())
				if read, err := evidence.ParseSnapshot(evidence.AppendSnapshot(nil, s)); err == nil {
					*s = *read
				} else {
					*s = evidence.Snapshot{}
				}
			},
		})
		func() {
			defer func() {
				if p := recover(); p != nil {
					t.Errorf("seed %d, %s: %v\n%s", seed, f.name, p, debug.Stack())
				}
			}()
			w.run(5 * time.Second)
		}()
	}
}
