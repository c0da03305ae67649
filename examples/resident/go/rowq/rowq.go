// Package rowq is a client of rowq's handler protocol, for `rowq work --exec ./worker --resident`.
// Version 1.0.0-rc.2, which is the release of rowq that this file comes from.
// Copy this file into your project. docs/reference/handler-protocol.md describes the messages and their options.
package rowq

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Members are those of a message, such as the options of a step or of a new job.
type Members map[string]any

var stepOptions = strings.Fields("key max_attempts backoff max_backoff concurrency")
var jobOptions = strings.Fields(`payload payload_base64 kind queue priority delay due_at expires partition_key headers
	unique_key on_conflict unique_window keep_result after after_job_group run_anyway job_group columns traceparent tracestate`)

// rowq ignores an unknown member of a message, so a misspelt option would have no effect.
func (m Members) check(known []string, owner string) error {
	plain := strings.NewReplacer("_", "", "-", "").Replace
	for name := range m {
		meant := ""
		for _, one := range known {
			if strings.EqualFold(plain(one), plain(name)) {
				meant = one
			}
		}
		if meant == "" {
			return &Error{"invalid_config", fmt.Sprintf("%s has no option %q: it has %s", owner, name, strings.Join(known, ", "))}
		}
		if meant != name {
			return &Error{"invalid_config", fmt.Sprintf("%s has no option %q: write %q", owner, name, meant)}
		}
	}
	return nil
}

// Handler runs a job, and returns its result or nil. An error is retried with backoff, unless it is an *Outcome
// or a *StepFailed. The context ends when the job has to stop. Once it has been watched, a handler or step that returns after that
// has given up, even if it returns no error.
type Handler func(ctx context.Context, job *Job) ([]byte, error)

// Outcome is an error with which a handler or a step chooses what happens next.
type Outcome struct {
	Name    string // "retry_after", "snooze", "dead_letter" or "drop"
	Delay   time.Duration
	Message string
	Pause   string // of a snooze: "key" or "queue" makes the other jobs of its partition key or queue wait too
}

func (o *Outcome) Error() string { return o.Message }

// StepFailed is the final failure of a step. Return it from a step to fail for good.
// If a handler returns it, the job is dead.
type StepFailed struct {
	Code    string
	Message string
	Details string // JSON, or empty
}

func (f *StepFailed) Error() string { return f.Message }

// Error is the failure of a call. With the code "suspended" or "interrupted", return it from the handler.
type Error struct{ Code, Message string }

func (e *Error) Error() string { return e.Message }

// Value has the bytes that a reply carries.
type Value struct {
	Text   string `json:"value"`
	Binary []byte `json:"value_base64"`
}

// Bytes returns the value in whichever form it has arrived.
func (v Value) Bytes() []byte { return either(v.Text, v.Binary) }

// Result tells how a job or a step has ended.
type Result struct {
	Value
	ID, State, Error string      // of a job
	Failure          *StepFailed // of a step
}

// Job is one attempt at a job. Its steps and waits are one sequence, so make them from one goroutine.
type Job struct {
	ID, Kind, Queue string
	Attempt         int     // counted from 1
	PartitionKey    *string `json:"partition_key"`
	Headers         string  // a JSON object
	Payload         []byte  `json:"-"`

	worker   *worker
	context  *watchedContext
	mutex    sync.Mutex // is held during a call
	hasEnded bool
}

// Stopping is true once a shutdown has begun. The job may go on: its context ends only after the grace period.
func (j *Job) Stopping() bool { return j.worker.stopping.Load() }

// Log adds a line to this run's log in the history.
func (j *Job) Log(text string) { j.notify(Members{"type": "log", "text": text}) }

// Progress reports a fraction from 0 to 1.
func (j *Job) Progress(fraction float64, message string) {
	j.notify(Members{"type": "progress", "fraction": fraction, "message": message})
}

// Call makes any call of the protocol, and decodes its reply into `reply` unless that is nil.
func (j *Job) Call(call string, members Members, reply any) error {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	if j.hasEnded {
		return &Error{"closed", "the job has ended"}
	}
	if err := j.worker.send(with(members, Members{"type": call})); err != nil {
		return err
	}
	answer := <-j.worker.replies
	if answer.Type == "error" {
		return &Error{answer.Code, answer.Message}
	}
	if reply == nil {
		return nil
	}
	return json.Unmarshal(answer.raw, reply)
}

// Step runs `work` and stores its value as JSON, or returns the value of an earlier run. `options` may be nil.
func Step[T any](j *Job, name string, options Members, work func() (T, error)) (value T, err error) {
	results, err := j.attempt(options, Members{"name": name}, func(int) (any, error) { return work() })
	if err != nil {
		return value, err
	}
	if results[0].Failure != nil {
		return value, results[0].Failure
	}
	if err = json.Unmarshal(results[0].Bytes(), &value); err != nil {
		// The step's work is done, so the handler must not go on as if the step had failed.
		message := fmt.Sprintf("the stored value of step %q cannot be decoded: %v", name, err)
		if err = j.Call("halt", Members{"error": message}, nil); err == nil {
			err = &Error{"job_failure", message}
		}
	}
	return value, err
}

// Parallel runs the steps with these names one by one. Each is stored as JSON, and is retried by itself.
func (j *Job) Parallel(name string, steps []string, options Members, work func(index int) (any, error)) ([]Result, error) {
	return j.attempt(options, Members{"name": name, "parallel": append([]string{}, steps...), "concurrency": 1}, work)
}

// Added declares a step or a wait that a deploy has added. It returns false if the job has gone past this place
// without it. `key` is empty unless the step has one.
func (j *Job) Added(name, key string) (bool, error) {
	var reply struct{ Applies bool }
	err := j.Call("added", Members{"name": name, "key": key}, &reply)
	return reply.Applies, err
}

// Removed declares a step or a wait that a deploy has removed, in its former place. It returns whether that had succeeded.
func (j *Job) Removed(name, key string) (bool, error) {
	var reply struct {
		WasDone bool `json:"was_done"`
	}
	err := j.Call("removed", Members{"name": name, "key": key}, &reply)
	return reply.WasDone, err
}

// Sleep waits until `duration` has passed since the job first got here.
func (j *Job) Sleep(name string, duration time.Duration) error {
	return j.Call("sleep", Members{"name": name, "duration": duration.Milliseconds()}, nil)
}

// WaitForEvent returns the event's value, or nil after the timeout. A timeout of 0 means none.
func (j *Job) WaitForEvent(name string, timeout time.Duration) ([]byte, error) {
	return j.wait("wait_for_event", name, timeout)
}

// WaitForSignal is like WaitForEvent, and consumes the job's next signal with this name.
func (j *Job) WaitForSignal(name string, timeout time.Duration) ([]byte, error) {
	return j.wait("wait_for_signal", name, timeout)
}

// WaitForJobs waits until the jobs have ended. They need the option "keep_result".
func (j *Job) WaitForJobs(ids []string) ([]Result, error) {
	var reply struct{ Results []Result }
	err := j.Call("wait_for_jobs", Members{"jobs": ids}, &reply)
	return reply.Results, err
}

// Parents returns the results of the jobs after which this one runs.
func (j *Job) Parents() ([]Result, error) {
	var reply struct{ Results []Result }
	err := j.Call("parents", nil, &reply)
	return reply.Results, err
}

// Push pushes jobs, and returns their ids. Unless `step` is empty, it names a step that does so exactly once.
// Pass a payload as the string "payload", or as the []byte "payload_base64".
func (j *Job) Push(step string, jobs ...Members) ([]string, error) {
	for _, job := range jobs {
		if err := job.check(jobOptions, "a new job"); err != nil {
			return nil, err
		}
	}
	call := Members{"jobs": append([]Members{}, jobs...)}
	if step != "" {
		call["step"] = step
	}
	var reply struct {
		IDs     []string
		Failure *StepFailed
	}
	err := j.Call("push", call, &reply)
	if reply.Failure != nil {
		return nil, reply.Failure
	}
	return reply.IDs, err
}

// SendEvent stores an event, and wakes the jobs that wait for it.
func (j *Job) SendEvent(name string, value []byte) error {
	return j.Call("send_event", Members{"name": name, "value_base64": value}, nil)
}

// SendSignal sends a message to one job.
func (j *Job) SendSignal(job, name string, value []byte) error {
	return j.Call("send_signal", Members{"job": job, "name": name, "value_base64": value}, nil)
}

// Work runs jobs until rowq closes the connections. Call it once your program is ready, and exit afterwards.
// The handlers are by kind, and "" stands for the jobs that have none.
func Work(handlers map[string]Handler) error {
	count, err := strconv.Atoi(os.Getenv("ROWQ_WORKERS"))
	if err != nil {
		return errors.New("run this program with: rowq work --exec PROGRAM --resident")
	}
	var running sync.WaitGroup
	for i := 0; i < count; i++ {
		connection, err := net.Dial("unix", os.Getenv("ROWQ_WORKER_SOCKET"))
		if err != nil {
			return err
		}
		running.Add(1)
		go func() {
			defer running.Done()
			(&worker{connection: connection, handlers: handlers, replies: make(chan message, 1)}).serve()
		}()
	}
	running.Wait()
	return nil
}

type message struct {
	Type, Code, Message, Handler, Payload string
	Binary                                []byte `json:"payload_base64"`
	KeepsResult                           bool   `json:"keeps_result"`
	raw                                   json.RawMessage
}

// A watchedContext notes whether its handler can have learnt of its end.
type watchedContext struct {
	context.Context
	wasRead atomic.Bool
}

func (c *watchedContext) Done() <-chan struct{} {
	c.wasRead.Store(true)
	return c.Context.Done()
}

func (c *watchedContext) Err() error {
	c.wasRead.Store(true)
	return c.Context.Err()
}

// context.Cause() reaches the inner context as a value.
func (c *watchedContext) Value(key any) any {
	value := c.Context.Value(key)
	if value == any(c.Context) {
		c.wasRead.Store(true)
	}
	return value
}

// A worker is one connection, and runs one job at a time.
type worker struct {
	connection net.Conn
	handlers   map[string]Handler
	replies    chan message
	stopping   atomic.Bool
}

func (w *worker) send(members Members) error {
	line, err := json.Marshal(members)
	if err == nil {
		_, err = w.connection.Write(append(line, '\n'))
	}
	return err
}

// A failed send needs no handling here, because the next read fails too.
func (w *worker) serve() {
	kinds := []string{}
	for kind := range w.handlers {
		kinds = append(kinds, kind)
	}
	_ = w.send(Members{"type": "hello", "version": 1, "kinds": kinds})
	stop := func() {}
	for decoder := json.NewDecoder(w.connection); ; {
		var received message
		if decoder.Decode(&received.raw) != nil || json.Unmarshal(received.raw, &received) != nil {
			return
		}
		switch received.Type {
		case "ping":
			_ = w.send(Members{"type": "pong"})
		case "job":
			ctx, cancel := context.WithCancel(context.Background())
			stop = cancel
			go func() {
				defer cancel()
				w.run(ctx, received)
			}()
		case "stopping":
			w.stopping.Store(true)
		case "stop":
			stop()
		case "reply", "error":
			w.replies <- received
		}
	}
}

func (w *worker) run(ctx context.Context, received message) {
	job := &Job{worker: w, context: &watchedContext{Context: ctx}, Payload: either(received.Payload, received.Binary)}
	_ = json.Unmarshal(received.raw, job) // it has been decoded once
	result, err := finish(job, func() ([]byte, error) { return w.handlers[received.Handler](job.context, job) })
	report := Members{"outcome": "ack"}
	if err != nil {
		report = with(outcomeOf(err), Members{"error": err.Error()})
	} else if received.KeepsResult && len(result) > 1<<20 {
		report["result_error"] = "the result exceeds 1 MiB"
	} else if received.KeepsResult {
		report["result_base64"] = result
	}
	job.mutex.Lock()
	defer job.mutex.Unlock()
	job.hasEnded = true
	_ = w.send(with(report, Members{"type": "outcome", "ready": true}))
}

// Drops the message if the job has ended, because it would apply to the next one.
func (j *Job) notify(members Members) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	if !j.hasEnded {
		_ = j.worker.send(members)
	}
}

func (j *Job) wait(call, name string, timeout time.Duration) ([]byte, error) {
	members := Members{"name": name}
	if timeout != 0 {
		members["timeout"] = timeout.Milliseconds()
	}
	var reply struct {
		Value
		TimedOut bool `json:"timed_out"`
	}
	if err := j.Call(call, members, &reply); err != nil || reply.TimedOut {
		return nil, err
	}
	return reply.Bytes(), nil
}

// Each reply names the step to attempt next, and the last has the results.
func (j *Job) attempt(options, members Members, work func(index int) (any, error)) ([]Result, error) {
	if err := options.check(stepOptions, "a step"); err != nil {
		return nil, err
	}
	members = with(options, members)
	for call := "step"; ; {
		var reply struct {
			Attempt []int
			Results []Result
		}
		if err := j.Call(call, members, &reply); err != nil || len(reply.Attempt) == 0 {
			return reply.Results, err
		}
		index := reply.Attempt[0]
		value, err := finish(j, func() (any, error) { return work(index) })
		if err != nil {
			call, members = "step_failed", with(outcomeOf(err), Members{"index": index, "message": err.Error()})
			continue
		}
		encoded, err := json.Marshal(value)
		if err != nil { // the work is done, so the handler must not see a StepFailed, and compensate for it
			_ = j.Call("halt", Members{"error": "the value of a step is not JSON: " + err.Error(), "dead": true}, nil)
			return nil, err
		}
		call, members = "step_done", Members{"index": index, "value": string(encoded)}
	}
}

func outcomeOf(err error) Members {
	var chosen *Outcome
	var failed *StepFailed
	switch {
	case errors.As(err, &chosen):
		members := Members{"outcome": chosen.Name, "delay": chosen.Delay.Milliseconds()}
		if chosen.Pause != "" {
			members["pause"] = chosen.Pause
		}
		return members
	case errors.As(err, &failed) && failed.Details != "":
		return Members{"outcome": "dead_letter", "code": failed.Code, "details": failed.Details}
	case failed != nil:
		return Members{"outcome": "dead_letter", "code": failed.Code}
	}
	return Members{"outcome": "retry"}
}

// finish runs a handler or a step, and returns an error unless its work is done.
// A panic would otherwise fail the other jobs of the process too.
func finish[T any](j *Job, work func() (T, error)) (value T, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	if value, err = work(); err == nil && j.context.wasRead.Load() {
		err = j.context.Err()
	}
	return value, err
}

func with(base, more Members) Members {
	all := Members{}
	for _, members := range []Members{base, more} {
		for name, value := range members {
			all[name] = value
		}
	}
	return all
}

func either(text string, binary []byte) []byte {
	if binary != nil {
		return binary
	}
	return []byte(text)
}
