// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"fmt"
	"os"

	apps "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/scheme"
)

func parse(text []byte) runtime.Object {
	return must(runtime.Decode(unstructured.UnstructuredJSONScheme, text))
}

// installed answers a chart's `lookup` with this StatefulSet in JSON, if it is not empty.
type installed string

func (set installed) GetClientFor(_, _ string) (dynamic.NamespaceableResourceInterface, bool, error) {
	var objects []runtime.Object
	if set != "" {
		objects = append(objects, parse([]byte(set)))
	}
	client := fake.NewSimpleDynamicClient(runtime.NewScheme(), objects...)
	return client.Resource(apps.SchemeGroupVersion.WithResource("statefulsets")), true, nil
}

// serverSide applies both manifests with the API server's field manager. The live spec stands for the server's defaults.
func serverSide(old, live, next []byte) runtime.Object {
	kind := apps.SchemeGroupVersion.WithKind("StatefulSet")
	all := scheme.Scheme
	manager := must(managedfields.NewDefaultFieldManager(applyconfigurations.NewTypeConverter(all), all, all, all, kind, kind.GroupVersion(), "", nil))
	var empty, stored apps.StatefulSet
	empty.SetGroupVersionKind(kind)
	must(0, json.Unmarshal(live, &stored))
	stored.ManagedFields = must(manager.Apply(&empty, parse(old), "helm", false)).(*apps.StatefulSet).ManagedFields
	return must(manager.Apply(&stored, parse(next), "helm", false))
}

// printUpgraded prints a StatefulSet after Helm's client-side patch, and after its server-side apply.
func printUpgraded() {
	var set struct{ Old, Live, New json.RawMessage }
	must(0, json.NewDecoder(os.Stdin).Decode(&set))
	meta := must(strategicpatch.NewPatchMetaFromStruct(apps.StatefulSet{}))
	patch := must(strategicpatch.CreateThreeWayMergePatch(set.Old, set.New, set.Live, meta, true))
	client := json.RawMessage(must(strategicpatch.StrategicMergePatch(set.Live, patch, apps.StatefulSet{})))
	fmt.Println(string(must(json.Marshal(map[string]any{"client": client, "server": serverSide(set.Old, set.Live, set.New)}))))
}
