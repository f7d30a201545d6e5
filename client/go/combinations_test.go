// SPDX-License-Identifier: MIT

package stint

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestMain lets this program carry out the requests of tests/system/combinations/interfaces.py.
func TestMain(m *testing.M) {
	if len(os.Args) != 2 || os.Args[1] != "combinations" {
		os.Exit(m.Run())
	}
	c := must(Open(""))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go func(request []any) {
			result, err := carryOut(c, request[1].(string), request[2:])
			reply := object{"number": request[0], "result": result}
			if e := (&Error{Code: "BUG"}); err != nil {
				errors.As(err, &e)
				reply["code"], reply["error"] = e.Code, err.Error()
			}
			fmt.Printf("%s\n", must(json.Marshal(reply)))
		}(must(unmarshal[[]any](lines.Bytes())))
	}
}

func carryOut(c *Client, method string, args []any) (any, error) {
	ctx := context.Background()
	switch method {
	case "status": // A Status has only some of the fields.
		var shown json.RawMessage
		key := c.key(args[0].(string))
		err := c.callAt(ctx, "show", &key, &shown, args[1])
		return shown, err
	case "act":
		action := Action{Name: strings.ReplaceAll(strings.TrimSuffix(args[0].(string), "_task"), "_", "-")}
		if len(args) > 3 {
			action = SetPriority(int(args[3].(float64)))
		}
		return nil, c.Job(args[1].(string), args[2].(string)).Act(ctx, action)
	}
	given := args[0].(object)
	var options []Option
	for name, value := range given {
		if name != "args" && name != "vars" {
			options = append(options, Option{name, value})
		}
	}
	task := Remote[Args, any]("").Task(given["args"].([]any), options...)
	task.body.Vars, _ = given["vars"].(object)
	e, err := c.queueOne(ctx, task)
	if err != nil {
		return nil, err
	} else if args[1] == false {
		return e.id, nil
	}
	ended := &TaskError{}
	if _, err = c.Job(e.group, e.id).Wait(ctx); errors.As(err, &ended) {
		err = nil
	}
	return cmp.Or(ended.Status, "COMPLETED"), err
}
