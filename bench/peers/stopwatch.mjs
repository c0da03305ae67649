// Measures throughput like stopwatch.hpp: from the first job to the last, for at most `seconds`.
export class Stopwatch {
    #rows; #limit; #done = 0; #start = 0; #over;

    constructor(rows, seconds) {
        this.#limit = seconds * 1000;
        this.#rows = rows;
        this.over = new Promise((resolve) => (this.#over = resolve));
    }

    // Records `count` handled jobs. Returns false once the run has ended.
    jobs(count) {
        const now = performance.now();
        if (this.#done === 0) this.#start = now;
        this.#done += count;
        const running = this.#done < this.#rows && now - this.#start < this.#limit;
        if (!running) this.#over([this.#done - count, (now - this.#start) / 1000]);
        return running;
    }

    async report() {
        console.log((await this.over).join(" "));
        process.exit(0);
    }
}
