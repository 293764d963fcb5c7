package controller

import (
	"context"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

func TestBuggy(t *testing.T)     { expectOneRecord(t, false) }
func TestCorrected(t *testing.T) { expectOneRecord(t, true) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs the controller on a new control plane, and returns a client without a cache. It knows nothing of faults.
func start(t *testing.T, corrected bool) client.Client {
	log.SetLogger(logr.Discard())
	environment := &envtest.Environment{ControlPlaneStartTimeout: 3 * time.Minute, UseExistingCluster: new(false)}
	environment.ControlPlane.GetAPIServer().Configure().Set("advertise-address", "127.0.0.1").Set("endpoint-reconciler-type", "none")
	config, err := environment.Start()
	must(t, err)
	t.Cleanup(func() { must(t, environment.Stop()) })

	options := manager.Options{Metrics: server.Options{BindAddress: "0"}}
	options.Controller.SkipNameValidation = new(true) // each test has a controller of the same name
	controllers, err := manager.New(config, options)
	must(t, err)
	reconciler := Reconciler{Client: controllers.GetClient(), Corrected: corrected}
	must(t, builder.ControllerManagedBy(controllers).For(&corev1.Secret{}).Owns(&corev1.ConfigMap{}).Complete(reconciler))
	stopped := make(chan error)
	go func() { stopped <- controllers.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-stopped) })

	direct, err := client.New(config, client.Options{})
	must(t, err)
	return direct
}

// expectOneRecord creates a Secret, and changes it once it has a record.
func expectOneRecord(t *testing.T, corrected bool) {
	ctx, api := t.Context(), start(t, corrected)
	countRecords := func() int {
		var records corev1.ConfigMapList
		must(t, api.List(ctx, &records, client.MatchingLabels{OwnerLabel: "db"}))
		return len(records.Items)
	}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "db", Labels: map[string]string{RecordLabel: "yes"}}}
	must(t, api.Create(ctx, secret))
	must(t, wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		return countRecords() > 0, nil
	}))

	time.Sleep(2 * time.Second) // ample for a watch that nothing holds back
	secret.StringData = map[string]string{"password": "changed"}
	must(t, api.Update(ctx, secret))
	time.Sleep(2 * time.Second)
	if records := countRecords(); records != 1 {
		t.Errorf("the Secret has %d records", records)
	}
}
