package kube

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
)

func TestEnsurePassword_OnlyCreates(t *testing.T) {
	for _, c := range []struct {
		status         int
		reason         string
		isNew, isError bool
	}{
		{status: http.StatusCreated, isNew: true},
		{status: http.StatusConflict, reason: "AlreadyExists"},
		{status: http.StatusForbidden, reason: "Forbidden", isError: true},
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var secret corev1.Secret
			err := json.NewDecoder(r.Body).Decode(&secret)
			if err != nil || r.Method != http.MethodPost || r.URL.Path != "/api/v1/namespaces/ops/secrets" ||
				secret.Name != PasswordSecret || len(secret.StringData["password"]) != 32 {
				t.Errorf("%s %s with %+v: %v", r.Method, r.URL, secret, err)
			}
			answer := map[string]string{"apiVersion": "v1", "kind": "Secret"}
			if c.reason != "" {
				answer["kind"], answer["status"], answer["reason"] = "Status", "Failure", c.reason
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(c.status)
			if err := json.NewEncoder(w).Encode(answer); err != nil {
				t.Error(err)
			}
		}))
		config := &rest.Config{Host: api.URL, ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
		isNew, err := EnsurePassword(t.Context(), Config{REST: config, Namespace: "ops"})
		api.Close()
		if isNew != c.isNew || (err != nil) != c.isError {
			t.Errorf("status %d: new %v, error %v", c.status, isNew, err)
		}
	}
}
