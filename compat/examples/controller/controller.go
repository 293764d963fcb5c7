// Package controller is an example for docs/experiments.md: a controller with a common bug, and its correction.
//
// Both keep one ConfigMap for each Secret that has the label "record", as a ReplicaSet keeps its pods.
package controller

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

const (
	// RecordLabel marks the Secrets that need a record.
	RecordLabel = "record"
	// OwnerLabel, on a record, has the name of its Secret.
	OwnerLabel = "record-of"
)

// Reconciler creates the records. It reads from the client's cache.
type Reconciler struct {
	client.Client
	// Corrected gives a record a fixed name. Without it, the controller trusts its cache after its own write.
	Corrected bool
}

// Reconcile creates a Secret's record, unless the cache has one.
func (r Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	var secret corev1.Secret
	if err := r.Get(ctx, request.NamespacedName, &secret); err != nil || secret.Labels[RecordLabel] == "" {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	owner := map[string]string{OwnerLabel: secret.Name}
	var records corev1.ConfigMapList
	if err := r.List(ctx, &records, client.InNamespace(secret.Namespace), client.MatchingLabels(owner)); err != nil || len(records.Items) > 0 {
		return reconcile.Result{}, err
	}

	// The bug: the cache may still lack a record that an earlier call has created, and each call generates a new name.
	record := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: secret.Namespace, GenerateName: secret.Name + "-", Labels: owner}}
	if r.Corrected {
		record.Name = secret.Name + "-record" // the API server then refuses a second one
	}
	if err := controllerutil.SetControllerReference(&secret, record, r.Scheme()); err != nil {
		return reconcile.Result{}, err
	}
	return reconcile.Result{}, client.IgnoreAlreadyExists(r.Create(ctx, record))
}
