// SPDX-License-Identifier: Apache-2.0

// `render CHART RELEASE NAMESPACE REVISION <VALUES` prints a chart's objects as a JSON array. It fails if an object has an
// unknown, repeated or mistyped field, or if a pod violates the "restricted" Pod Security Standard.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/kubernetes/scheme"
	security "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
	"sigs.k8s.io/yaml"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func requireRestricted(object runtime.Object) {
	var pod core.PodTemplateSpec
	switch typed := object.(type) {
	case *apps.StatefulSet:
		pod = typed.Spec.Template
	case *apps.Deployment:
		pod = typed.Spec.Template
	case *batch.Job:
		pod = typed.Spec.Template
	case *core.Pod:
		pod = core.PodTemplateSpec{ObjectMeta: typed.ObjectMeta, Spec: typed.Spec}
	case *apps.DaemonSet, *apps.ReplicaSet, *batch.CronJob:
		log.Fatalf("add %T to requireRestricted", object)
	default:
		return
	}
	level := security.LevelVersion{Level: security.LevelRestricted, Version: security.LatestVersion()}
	results := must(policy.NewEvaluator(policy.DefaultChecks(), nil)).EvaluatePod(level, &pod.ObjectMeta, &pod.Spec)
	if result := policy.AggregateCheckResults(results); !result.Allowed {
		log.Fatalf("violates restricted: %s", result.ForbiddenDetail())
	}
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 5 {
		log.Fatal("usage: render CHART RELEASE NAMESPACE REVISION <VALUES")
	}
	chart := must(loader.Load(os.Args[1]))
	revision := must(strconv.Atoi(os.Args[4]))
	release := common.ReleaseOptions{Name: os.Args[2], Namespace: os.Args[3], Revision: revision, IsInstall: revision == 1, IsUpgrade: revision > 1}
	values := must(common.ReadValues(must(io.ReadAll(os.Stdin))))
	files := must(engine.Render(chart, must(util.ToRenderValues(chart, values, release, nil))))

	must(0, monitoring.AddToScheme(scheme.Scheme))
	decoder := serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer()
	var objects []json.RawMessage
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if !strings.HasSuffix(name, ".yaml") {
			continue
		}
		log.SetPrefix(name + ": ")
		for document := range strings.SplitSeq(files[name], "\n---\n") {
			text := must(yaml.YAMLToJSONStrict([]byte(document)))
			if string(text) != "null" {
				requireRestricted(must(runtime.Decode(decoder, text)))
				objects = append(objects, text)
			}
		}
	}
	fmt.Println(string(must(json.Marshal(objects))))
}
