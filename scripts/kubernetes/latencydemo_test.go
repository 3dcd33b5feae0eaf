// Package kubernetes tests the YAML files beside it. It is a module of its own, because only this test needs the types of
// Kubernetes.
package kubernetes

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

// The file must have only fields that Kubernetes knows, and all ranks must find rank 0.
func TestLatencydemo(t *testing.T) {
	text, err := os.ReadFile("latencydemo.yaml")
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(string(text), "\n---\n")
	if len(parts) != 2 {
		t.Fatalf("%d objects, want a service and a job", len(parts))
	}
	var service core.Service
	var job batch.Job
	for i, object := range []any{&service, &job} {
		if err := yaml.UnmarshalStrict([]byte(parts[i]), object); err != nil {
			t.Fatal(err)
		}
	}
	spec := job.Spec
	pod := spec.Template.Spec
	container := pod.Containers[0]
	first := fmt.Sprintf("%s-0.%s:%d", job.Name, service.Name, container.Ports[0].ContainerPort)
	for _, want := range []string{"--coordinator=" + first, fmt.Sprintf("--size=%d", *spec.Completions), "--rank=$(JOB_COMPLETION_INDEX)"} {
		if !slices.Contains(container.Args, want) {
			t.Errorf("arguments %q, want %s", container.Args, want)
		}
	}
	if *spec.CompletionMode != batch.IndexedCompletion || *spec.Parallelism != *spec.Completions {
		t.Errorf("mode %s, %d of %d pods at once: want all, with an index each", *spec.CompletionMode, *spec.Parallelism, *spec.Completions)
	}
	if service.Spec.ClusterIP != core.ClusterIPNone || !service.Spec.PublishNotReadyAddresses || pod.Subdomain != service.Name ||
		service.Spec.Selector[batch.JobNameLabel] != job.Name && service.Spec.Selector["job-name"] != job.Name {
		t.Errorf("the name %s does not lead to rank 0", first)
	}
}

// The index alone matches the first pod of every Indexed Job in the namespace.
func TestSelectorsNameTheJob(t *testing.T) {
	for _, file := range []string{"latencydemo.yaml", "../../docs/reference/networks.md"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		selectors := regexp.MustCompile(`kubectl .* -l (\S+)`).FindAllStringSubmatch(string(text), -1)
		if len(selectors) == 0 {
			t.Errorf("%s has no selector: this test guards nothing", file)
		}
		for _, m := range selectors {
			selector, err := labels.Parse(m[1])
			if err != nil {
				t.Fatal(err)
			}
			for _, pod := range [][2]string{{"latencydemo", "0"}, {"latencydemo", "1"}, {"another", "0"}} {
				got := selector.Matches(labels.Set{"job-name": pod[0], batch.JobCompletionIndexAnnotation: pod[1]})
				if want := pod == [2]string{"latencydemo", "0"}; got != want {
					t.Errorf("%s: %s matches pod %s of job %s: %v, want %v", file, m[1], pod[1], pod[0], got, want)
				}
			}
		}
	}
}
