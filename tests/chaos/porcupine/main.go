// SPDX-License-Identifier: Apache-2.0

// Checks each object's history from `make chaos` for linearizability. The input has one JSON line
// per call (tests/chaos/check.py). A write with an unknown outcome may take effect at any time
// after its start, or never, so it returns at infinity. Prints the objects that are not
// linearizable, then a summary, and exits 1 if there are any.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeout = 60 * time.Second // for one object

type call struct {
	Op      string `json:"op"`
	Object  string `json:"o"`
	Value   uint64 `json:"v"`
	Outcome string `json:"r"`
	Start   int64  `json:"s"`
	End     int64  `json:"f"`
}

type object struct {
	stage int // 0 not created, 1 exists, 2 destroyed
	value uint64
}

// effect returns the object's state after the call takes effect.
func effect(o object, c call) object {
	switch {
	case c.Op == "create" && o.stage == 0:
		return object{1, 0}
	case c.Op == "set" && o.stage == 1:
		return object{1, c.Value}
	case c.Op == "destroy" && o.stage == 1:
		return object{2, 0}
	}
	return o
}

func step(state, input, _ any) (bool, any) {
	o, c := state.(object), input.(call)
	switch c.Outcome {
	case "maybe":
		return true, effect(o, c)
	case "none":
		return o.stage != 1, o
	}
	there := o.stage == 1
	if c.Op == "create" {
		there = o.stage == 0
	}
	if c.Op == "get" && o.value != c.Value {
		return false, o
	}
	return there, effect(o, c)
}

func read(path string) (map[string][]porcupine.Operation, int, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer file.Close()
	objects, count := map[string][]porcupine.Operation{}, 0
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		var c call
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			return nil, 0, err
		}
		end := c.End
		if c.Outcome == "maybe" {
			end = math.MaxInt64
		}
		operations := objects[c.Object]
		objects[c.Object] = append(operations, porcupine.Operation{ClientId: len(operations), Input: c, Call: c.Start, Output: nil, Return: end})
		count++
	}
	return objects, count, lines.Err()
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: porcupine HISTORY")
		os.Exit(2)
	}
	objects, count, err := read(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(2)
	}
	model := porcupine.Model{Init: func() any { return object{} }, Step: step}
	names := slices.Sorted(maps.Keys(objects))
	wrong := 0
	for _, name := range names {
		switch porcupine.CheckOperationsTimeout(model, objects[name], timeout) {
		case porcupine.Illegal:
			fmt.Println("error: not linearizable:", name)
			wrong++
		case porcupine.Unknown:
			fmt.Println("error: not decided in", timeout, name)
			wrong++
		}
	}
	fmt.Printf("linearizable: %d of %d objects, %d calls\n", len(names)-wrong, len(names), count)
	if wrong > 0 || len(names) == 0 {
		os.Exit(1)
	}
}
