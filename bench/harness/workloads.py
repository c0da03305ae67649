"""The shapes of a measurement: a fleet under a load, and one process at its peak."""

import time

from .trial import Trial

PROCESSES, WORKERS, HANDLER_MS = 16, 8, 200
FLEET_CAPACITY = PROCESSES * WORKERS * 1000 // HANDLER_MS  # jobs per second


class Fleet(Trial):
    """Starts the workers of a system behind a relay. `settings` go to all its programs."""

    def __init__(self, system, server="postgres", **settings):
        super().__init__(server)
        self.system, self.settings = system, {"workers": WORKERS, "handler_ms": HANDLER_MS} | settings

    def __enter__(self):
        try:
            self.system.init(self, **self.settings)
        except BaseException:
            self.__exit__()
            raise
        return self

    def start(self, processes=PROCESSES, pooled=False):
        self.add_relay(pooled=pooled)
        for _ in range(processes):
            self.system.work(self, **self.settings)
        self.wait_until(lambda: sum(not note.jobs for note in self.notes()) == processes)

    def under_arrivals(self, rate, warm_up, seconds):
        """Single jobs arrive at random times. The warm-up counts from the first that runs."""
        earlier = len(self.notes())
        producer = self.system.arrive(self, rate=rate, **self.settings)
        self.wait_until(lambda: len(self.notes()) > earlier)
        figures = self.measure(warm_up, seconds)
        self.kill(producer)
        return figures

    def under_backlog(self, warm_up, seconds):
        """The wait of a job in a backlog says only how long the backlog is, so it is left out."""
        self.system.fill(self, jobs=FLEET_CAPACITY * (warm_up + seconds + 20), **self.settings)
        return {name: value for name, value in self.measure(warm_up, seconds).items() if "wait" not in name}


class Peak:
    """Measures how fast a backlog shrinks. It must outlast the measurement, so its size follows the last run."""

    WARM_UP, TRIES = 2, 5

    def __init__(self, start, server="postgres"):
        """`start(trial, jobs)` fills the table, and starts the workers."""
        self._start, self._server = start, server
        self._rate = None  # the jobs per second of the last run

    def __call__(self, seconds):
        length, jobs = self.WARM_UP + seconds, 0
        if self._rate is None:
            self._run(30_000, warm_up=0, seconds=1)
        for _ in range(self.TRIES):
            jobs = max(int(1.5 * length * self._rate), 2 * jobs)
            figures, has_stayed_busy = self._run(jobs, self.WARM_UP, seconds)
            if has_stayed_busy:
                return figures
        raise RuntimeError(f"the workers have not stayed busy for {length} s")

    def _run(self, jobs, warm_up, seconds):
        with Trial(self._server) as trial:
            self._start(trial, jobs)
            trial.wait_for_jobs()
            rate = trial.measure(warm_up, seconds)["jobs_per_second"]
            notes = [note for note in trial.notes() if note.jobs]
        done, busy_seconds = sum(note.jobs for note in notes), notes[-1].time - notes[0].time
        self._rate = max(rate, done / max(busy_seconds, 0.05))
        return {"jobs_per_second": rate}, done < 0.9 * jobs and busy_seconds > warm_up + seconds - 1


def peak_of(system, server="postgres", delay_ms=0, **settings):
    def start(trial, jobs):
        system.init(trial, **settings)
        system.fill(trial, jobs=jobs, **settings)
        if delay_ms:
            trial.add_relay(delay_ms=delay_ms)
        system.work(trial, **{"workers": WORKERS} | settings)

    return Peak(start, server)


def whole_backlog(system, jobs, **settings):
    """For large payloads, of which a system may load thousands before it runs one, or deletes one. So this measures
    from when the workers are ready until the table is empty."""
    with Trial() as trial:
        system.init(trial)
        system.fill(trial, jobs=jobs, **settings)
        session = trial.database.session()
        session.ask("CHECKPOINT")
        system.work(trial, workers=WORKERS, **settings)
        trial.wait_for_jobs()
        trial.wait_until(lambda: not session.ask(f"SELECT 1 FROM {system.job_table} LIMIT 1"))
        return {"jobs_per_second": jobs / (time.time() - trial.notes()[0].time)}
