package deploy

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"keelson/compat/harness"
)

// kubelet runs the pods of a release, from the objects that the API server holds.
type kubelet struct {
	*release
	node    *node
	secrets map[string]func() // refreshes the directory of a mounted Secret
}

func newKubelet(r *release) *kubelet { return &kubelet{r, newNode(r.t), map[string]func(){}} }

// start runs one pod of a workload, as the user that the pod names.
func (k *kubelet) start(workload object, name string) *pod {
	k.t.Helper()
	manifest := podOf(k.t, workload, name)
	harness.Must(k.t, validate(k.api, k.namespace, manifest))
	spec := convert[podSpec](k.t, manifest["spec"])
	c, ids := spec.Containers[0], spec.SecurityContext
	box := sandbox{node: k.node, name: name, mounts: map[string]string{},
		resolve: func(host string) string { return k.resolve(host, name) },
		user: []string{fmt.Sprint("--reuid=", ids.RunAsUser), fmt.Sprint("--regid=", ids.RunAsGroup),
			fmt.Sprint("--groups=", ids.FsGroup), "--no-new-privs"}}
	volumes := map[string]string{}
	for _, v := range spec.Volumes {
		volumes[v.Name] = k.mount(v, ids.FsGroup)
	}
	for _, mount := range c.VolumeMounts {
		if mount.SubPath != "" {
			k.t.Fatalf("%s is mounted with subPath, which is never updated", mount.Name)
		}
		box.mounts[mount.MountPath] = volumes[mount.Name]
	}
	env := k.environment(c, name)
	var args []string
	for _, arg := range c.Args {
		args = append(args, expand(arg, env))
	}
	return &pod{box.start(k.node.keelson, args, env), c}
}

const s3Host = "s3.test"

// startS3 returns the server's endpoint as the pods see it.
func (k *kubelet) startS3() (*harness.S3, string) {
	k.t.Helper()
	server := harness.StartMoto(k.t)
	var port int
	_, err := fmt.Sscanf(server.Endpoint, "http://127.0.0.1:%d", &port)
	harness.Must(k.t, err)
	k.node.ports[s3Host+":9000"] = port
	return server, "http://" + s3Host + ":9000"
}

// expand replaces each $(NAME).
func expand(text string, env []string) string {
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		text = strings.ReplaceAll(text, "$("+name+")", value)
	}
	return text
}

func (k *kubelet) environment(c container, podName string) (env []string) {
	k.t.Helper()
	for _, source := range c.EnvFrom {
		for name, value := range k.secret(source.SecretRef.Name) {
			env = append(env, name+"="+string(value))
		}
	}
	for _, variable := range c.Env {
		value := expand(variable.Value, env)
		switch from := variable.ValueFrom; {
		case from.FieldRef != nil && from.FieldRef.FieldPath == "metadata.name":
			value = podName
		case from.ConfigMapKeyRef != nil:
			value = field(k.get("ConfigMap", from.ConfigMapKeyRef.Name), "data", from.ConfigMapKeyRef.Key).(string)
		case from.SecretKeyRef != nil:
			value = string(k.secret(from.SecretKeyRef.Name)[from.SecretKeyRef.Key])
		}
		env = append(env, variable.Name+"="+value)
	}
	return env
}

// resolve is the cluster's DNS. It returns the pod that a host name leads to.
func (k *kubelet) resolve(host, self string) string {
	k.t.Helper()
	switch host {
	case "0.0.0.0":
		return self
	case "127.0.0.1":
		return "loopback of " + self
	case s3Host:
		return host
	}
	name, found := strings.CutSuffix(host, "."+k.namespace+".svc.cluster.local")
	if !found {
		k.t.Fatalf("%s is not in the release's namespace", host)
	}
	member, service, found := strings.Cut(name, ".")
	if !found {
		k.get("Service", name)
		return self
	}
	spec := k.get("Service", service)["spec"]
	if field(spec, "clusterIP") != "None" || field(spec, "publishNotReadyAddresses") != true {
		k.t.Fatalf("%s does not resolve before its pod is ready", host)
	}
	for _, set := range k.list("StatefulSet") {
		if field(set, "spec", "serviceName") != service {
			k.t.Fatalf("%s is not in the StatefulSet's domain", host)
		}
	}
	return member
}

// url is where a pod serves the port of a Service.
func (k *kubelet) url(p *pod, scheme, service, port string) string {
	k.t.Helper()
	for _, entry := range convert[[]object](k.t, field(k.get("Service", service), "spec", "ports")) {
		if entry["name"] == port {
			return scheme + "://" + k.node.address(p.name, p.port(entry["targetPort"]))
		}
	}
	k.t.Fatalf("Service %s has no port %s", service, port)
	return ""
}

func (k *kubelet) claim(name string) string { return filepath.Join(k.node.dir, "claim-"+name) }

// mount returns the directory of a volume, which belongs to root and to the pod's fsGroup.
func (k *kubelet) mount(v volume, group int) string {
	k.t.Helper()
	var dir string
	switch {
	case v.Secret != nil:
		dir = filepath.Join(k.node.dir, "secret-"+v.Secret.SecretName)
		if k.secrets[v.Secret.SecretName] == nil {
			k.secrets[v.Secret.SecretName] = func() { k.project(v, dir, group) }
			k.project(v, dir, group)
		}
		return dir
	case v.PersistentVolumeClaim != nil:
		dir = k.claim(v.PersistentVolumeClaim.ClaimName)
		harness.Must(k.t, os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700))
	case v.EmptyDir != nil || v.Projected != nil:
		var err error
		dir, err = os.MkdirTemp(k.node.dir, v.Name)
		harness.Must(k.t, err)
		if v.Projected != nil {
			source := v.Projected.Sources[0].ServiceAccountToken
			issued := k.call(http.MethodPost, "ServiceAccount", fullName+"/token", object{"spec": object{"audiences": []string{source.Audience}}})
			harness.Must(k.t, os.WriteFile(filepath.Join(dir, source.Path), []byte(field(issued, "status", "token").(string)), 0o644))
		}
	default:
		k.t.Fatalf("cannot mount %s", v.Name)
	}
	harness.Must(k.t, os.Chown(dir, 0, group))
	harness.Must(k.t, os.Chmod(dir, 0o775|os.ModeSetgid))
	return dir
}

// project writes a Secret as the kubelet does: each file is a link through ..data, which is replaced atomically.
func (k *kubelet) project(v volume, dir string, group int) {
	k.t.Helper()
	harness.Must(k.t, os.MkdirAll(dir, 0o755))
	version, err := os.MkdirTemp(dir, "..version")
	harness.Must(k.t, err)
	harness.Must(k.t, os.Chmod(version, 0o755))
	for name, content := range k.secret(v.Secret.SecretName) {
		harness.Must(k.t, os.WriteFile(filepath.Join(version, name), content, v.Secret.DefaultMode))
		harness.Must(k.t, os.Chown(filepath.Join(version, name), 0, group))
		if err := os.Symlink("..data/"+name, filepath.Join(dir, name)); !os.IsExist(err) {
			harness.Must(k.t, err)
		}
	}
	harness.Must(k.t, os.Symlink(filepath.Base(version), filepath.Join(dir, "..next")))
	harness.Must(k.t, os.Rename(filepath.Join(dir, "..next"), filepath.Join(dir, "..data")))
}

func (k *kubelet) updateSecret(name string, data map[string][]byte) {
	k.t.Helper()
	k.call(http.MethodPatch, "Secret", name, object{"data": data})
	k.secrets[name]()
}

// runJobs runs the release's Jobs, of which there must be `count`, and records their success.
func (k *kubelet) runJobs(count int) {
	k.t.Helper()
	jobs := k.list("Job")
	if len(jobs) != count {
		k.t.Fatalf("%d Jobs, expected %d", len(jobs), count)
	}
	for _, job := range jobs {
		if ending := k.start(job, nameOf(job)).wait(); ending != "exit status 0" {
			k.t.Fatalf("%s: %s", nameOf(job), ending)
		}
		k.call(http.MethodPatch, "Job", nameOf(job)+"/status", object{"status": object{"succeeded": 1}})
	}
}
