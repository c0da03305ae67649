// The handlers that tests/resident/conformance needs. Its README describes each.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"example.org/resident/rowq"
)

func note(name string) (any, error) {
	file, err := os.OpenFile("notes", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	fmt.Fprintln(file, name, os.Getpid())
	return nil, file.Close()
}

func block(name string) (any, error) {
	note(name)
	for ; ; time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat("go-" + name); err == nil {
			return nil, nil
		}
	}
}

func saga(_ context.Context, job *rowq.Job) ([]byte, error) {
	if _, err := rowq.Step(job, "reserve", nil, func() (any, error) { return note("reserve") }); err != nil {
		return nil, err
	}
	ids, err := job.Push("pay", rowq.Members{"kind": "echo", "payload": "paid", "keep_result": "1h"})
	if err != nil {
		return nil, err
	}
	payments, err := job.WaitForJobs(ids)
	if err != nil {
		return nil, err
	}
	if _, err := rowq.Step(job, "pack", nil, func() (any, error) { return block("pack") }); err != nil {
		return nil, err
	}
	if err := job.Sleep("rest", 200*time.Millisecond); err != nil {
		return nil, err
	}
	_, err = rowq.Step(job, "ship", nil, func() (any, error) {
		note("ship")
		return nil, &rowq.StepFailed{Code: "no_stock", Message: "sold out", Details: `{"left": 0}`}
	})
	var failed *rowq.StepFailed
	if !errors.As(err, &failed) {
		return nil, err
	}
	if _, err := rowq.Step(job, "refund", nil, func() (any, error) { return note("refund") }); err != nil {
		return nil, err
	}
	block("end")
	var details struct{ Left int }
	err = json.Unmarshal([]byte(failed.Details), &details)
	return fmt.Appendf(nil, "%s %s %d", payments[0].Bytes(), failed.Code, details.Left), err
}

func calls(_ context.Context, job *rowq.Job) ([]byte, error) {
	parents, err := job.Parents()
	if err != nil {
		return nil, err
	}
	both, err := job.Parallel("both", []string{"42", "7"}, rowq.Members{"backoff": 10}, func(index int) (any, error) {
		note([]string{"a", "b"}[index])
		if index == 1 && os.Mkdir("tried", 0o755) == nil {
			return nil, errors.New("once")
		}
		return index + 1, nil
	})
	if err != nil {
		return nil, err
	}
	if err := job.SendEvent("ready", []byte("event")); err != nil {
		return nil, err
	}
	tell := func() (any, error) { return nil, job.SendSignal(job.ID, "note", []byte("signal")) }
	if _, err := rowq.Step(job, "tell", nil, tell); err != nil {
		return nil, err
	}
	event, err := job.WaitForEvent("ready", 0)
	if err != nil {
		return nil, err
	}
	signal, err := job.WaitForSignal("note", 0)
	if err != nil {
		return nil, err
	}
	late, err := job.WaitForEvent("never", 50*time.Millisecond)
	if late == nil {
		late = []byte("timeout")
	}
	return fmt.Appendf(nil, "%s %s %s %s %s %s", parents[0].Bytes(), both[0].Text, both[1].Text, event, signal, late), err
}

func changed(_ context.Context, job *rowq.Job) ([]byte, error) {
	wasDone, err := job.Removed("fax", "7")
	if err != nil {
		return nil, err
	}
	applies, err := job.Added("check", "7")
	if applies {
		_, err = rowq.Step(job, "check", rowq.Members{"key": "7"}, func() (int, error) { return 1, nil })
	}
	if err != nil {
		return nil, err
	}
	packed, err := rowq.Step(job, "pack", rowq.Members{"key": "0"}, func() (int, error) { return 2, nil })
	return fmt.Appendf(nil, "%t %t %d", wasDone, applies, packed), err
}

func main() {
	err := rowq.Work(map[string]rowq.Handler{
		"saga":    saga,
		"calls":   calls,
		"changed": changed,
		"echo":    func(_ context.Context, job *rowq.Job) ([]byte, error) { return job.Payload, nil },
		"block": func(_ context.Context, job *rowq.Job) ([]byte, error) {
			_, err := block(string(job.Payload))
			return nil, err
		},
		"describe": func(_ context.Context, job *rowq.Job) ([]byte, error) {
			job.Log("logged")
			job.Progress(0.5, "half")
			return fmt.Appendf(nil, "%s %s %s %d %s %s", job.ID, job.Kind, job.Queue, job.Attempt, *job.PartitionKey, job.Headers), nil
		},
		"fail": func(_ context.Context, job *rowq.Job) ([]byte, error) {
			if how := string(job.Payload); how != "error" {
				return nil, &rowq.Outcome{Name: how, Delay: time.Hour, Message: "boom"}
			}
			return nil, errors.New("boom")
		},
		"noisy": func(context.Context, *rowq.Job) ([]byte, error) {
			text := strings.Repeat(strings.Repeat("x", 999)+"\n", 10_000)
			fmt.Fprint(os.Stdout, text)
			fmt.Fprint(os.Stderr, text)
			return nil, nil
		},
		"obey": func(ctx context.Context, _ *rowq.Job) ([]byte, error) {
			note("obey")
			<-ctx.Done()
			note("obeyed")
			return nil, ctx.Err()
		},
		"give_up": func(ctx context.Context, job *rowq.Job) ([]byte, error) {
			work := func() ([]byte, error) {
				note("give_up")
				<-ctx.Done()
				return nil, nil
			}
			if string(job.Payload) == "step" {
				return rowq.Step(job, "work", nil, work)
			}
			return work()
		},
		"finish": func(ctx context.Context, job *rowq.Job) ([]byte, error) {
			note("finish")
			for ctx.Err() == nil && !job.Stopping() {
				time.Sleep(10 * time.Millisecond)
			}
			return nil, nil
		},
		"linger": func(context.Context, *rowq.Job) ([]byte, error) {
			time.Sleep(1500 * time.Millisecond)
			return nil, nil
		},
		"unawaited": func(_ context.Context, job *rowq.Job) ([]byte, error) {
			_, err := rowq.Step(job, "send", nil, func() ([]func(), error) { return []func(){func() { note("sent") }}, nil })
			return nil, err
		},
		"misspell": func(_ context.Context, job *rowq.Job) (_ []byte, err error) {
			if string(job.Payload) == "step" {
				_, err = rowq.Step(job, "charge", rowq.Members{"maxAttempts": 1}, func() (any, error) { return note("charge") })
			} else {
				_, err = job.Push("", rowq.Members{"kind": "echo", "payload": "x", "uniqueKey": "7"})
			}
			return nil, err
		},
		"leave": func(_ context.Context, job *rowq.Job) ([]byte, error) {
			note("leave")
			for !job.Stopping() {
				time.Sleep(10 * time.Millisecond)
			}
			return nil, &rowq.Outcome{Name: "snooze"}
		},
	})
	if err != nil {
		log.Fatal(err)
	}
}
