// Package tcpinfo asks the kernel about TCP connections. Where it cannot, its functions return zero values.
package tcpinfo
