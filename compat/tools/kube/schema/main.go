// schema prints the console's table of Kubernetes' Protobuf messages, from the Go types of the pinned modules.
// api/kubernetes/objects/kube_schema.cc describes the format.
//
// usage: . compat/tools/go-env && go -C compat/tools/kube run ./schema >api/kubernetes/objects/kube_messages.inc
package main

import (
	"fmt"
	"log"
	"maps"
	"reflect"
	"slices"
	"strings"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/install"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	apiregistration "k8s.io/kube-aggregator/pkg/apis/apiregistration/install"
)

const columns = 100

// The types that JSON shows as one value, and for which the console has code.
var scalars = map[string]string{"Time": "time", "MicroTime": "microtime", "IntOrString": "intorstring"}

// The messages that JSON replaces with one of their fields.
var wrappers = map[string][]string{
	"FieldsV1":                     {"1:.=json"},
	"JSON":                         {"1:.=json"},
	"JSONSchemaPropsOrArray":       {"1:.=JSONSchemaProps", "2:.=[]JSONSchemaProps"},
	"JSONSchemaPropsOrBool":        {"1:.=bool", "2:.=JSONSchemaProps"},
	"JSONSchemaPropsOrStringArray": {"1:.=JSONSchemaProps", "2:.=[]string"},
	"Quantity":                     {"1:.=string"},
	"RawExtension":                 {"1:.=json"},
}

type table struct {
	apiVersions map[string]string   // by Go package; those of apimachinery have none
	messages    map[string][]string // the fields, by the message's full name
}

func hasMethod(t reflect.Type, name string) bool {
	_, found := reflect.PointerTo(t).MethodByName(name)
	return found
}

// typeName adds the messages that a type needs. Names from `apiVersion` are given without it.
func (tb table) typeName(t reflect.Type, apiVersion string) string {
	if hasMethod(t, "Unmarshal") { // Protobuf's
		if scalar, found := scalars[t.Name()]; found {
			return scalar
		}
		return strings.TrimPrefix(tb.add(t), apiVersion+".")
	}
	switch t.Kind() {
	case reflect.Pointer:
		return tb.typeName(t.Elem(), apiVersion)
	case reflect.Map:
		return "{}" + tb.typeName(t.Elem(), apiVersion)
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "bytes"
		}
		return "[]" + tb.typeName(t.Elem(), apiVersion)
	case reflect.Int32, reflect.Int64:
		return "int"
	case reflect.Float64:
		return "double"
	case reflect.Bool, reflect.String:
		return t.Kind().String()
	}
	log.Fatalf("the console cannot show %v", t)
	return ""
}

// add adds a message and those that it refers to, and returns its full name.
func (tb table) add(t reflect.Type) string {
	apiVersion, found := tb.apiVersions[t.PkgPath()]
	if !found {
		if apiVersion = "meta"; !strings.HasPrefix(t.PkgPath(), "k8s.io/apimachinery/") {
			log.Fatalf("the package of %v has no kinds", t)
		}
	}
	name := apiVersion + "." + t.Name()
	if _, found := tb.messages[name]; !found {
		tb.messages[name] = nil // a message may contain itself
		tb.messages[name] = tb.fields(t, apiVersion)
	}
	return name
}

func (tb table) fields(t reflect.Type, apiVersion string) (fields []string) {
	switch {
	case wrappers[t.Name()] != nil:
		return wrappers[t.Name()]
	case hasMethod(t, "MarshalJSON"):
		log.Fatalf("%v has its own JSON form; add it to wrappers or scalars", t)
	case t.Kind() == reflect.Slice: // a list in a map, which Protobuf has to wrap
		return []string{"1:.=[]" + tb.typeName(t.Elem(), apiVersion)}
	}
	for field := range t.Fields() {
		protobuf := strings.Split(field.Tag.Get("protobuf"), ",")
		if len(protobuf) < 2 || field.Type == reflect.TypeFor[metav1.TypeMeta]() { // which the envelope has
			continue
		}
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" && !field.Anonymous {
			name = field.Name
		}
		text := protobuf[1] + ":" + name
		if omitsZero(field.Type, options) {
			text += "?"
		}
		if typeName := tb.typeName(field.Type, apiVersion); typeName != "string" {
			text += "=" + typeName
		}
		fields = append(fields, text)
	}
	return fields
}

// omitsZero tells whether JSON leaves out a zero value that Protobuf encodes.
func omitsZero(t reflect.Type, jsonOptions string) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Map:
		return false
	case reflect.Slice:
		return t.Elem().Kind() == reflect.Uint8 && strings.Contains(jsonOptions, "omit")
	case reflect.Struct:
		return strings.Contains(jsonOptions, "omitzero")
	}
	return strings.Contains(jsonOptions, "omit")
}

func printRow(name string, fields []string) {
	line := `{"` + name + `", "`
	for _, field := range fields {
		if len(line)+len(field)+len(` "},`) > columns {
			fmt.Println(line + `"`)
			line = ` "`
		}
		line += " " + field
	}
	fmt.Println(line + `"},`)
}

func main() {
	apiextensions.Install(scheme.Scheme)
	apiregistration.Install(scheme.Scheme)
	tb := table{map[string]string{}, map[string][]string{}}
	var kinds []reflect.Type
	for kind, t := range scheme.Scheme.AllKnownTypes() {
		// Lists and options have no metadata of an object, and are not stored.
		if _, isObject := reflect.New(t).Interface().(metav1.Object); isObject && kind.Version != runtime.APIVersionInternal {
			tb.apiVersions[t.PkgPath()] = kind.GroupVersion().String()
			kinds = append(kinds, t)
		}
	}
	for _, t := range kinds {
		tb.add(t)
	}
	fmt.Println("// Generated by compat/tools/kube/schema. DO NOT EDIT.")
	for _, name := range slices.Sorted(maps.Keys(tb.messages)) {
		printRow(name, tb.messages[name])
	}
}
