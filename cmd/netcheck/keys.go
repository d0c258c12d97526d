package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"netchecker/mesh/kube"
)

// newKeys is the Job that the chart runs where it was rendered without a cluster.
func newKeys() *cobra.Command {
	return &cobra.Command{
		Use:    "keys",
		Short:  "Creates the Secret " + kube.KeysSecret + " in the namespace that it runs in, unless it exists",
		Hidden: true,
		Args:   args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			cluster, err := kube.Load("", "")
			if err != nil {
				return err
			}
			isNew, err := kube.EnsureKeys(cmd.Context(), cluster)
			if err != nil {
				return err
			}
			outcome := "is kept"
			if isNew {
				outcome = "is created"
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "Secret", kube.KeysSecret, outcome)
			return err
		},
	}
}
