// Measures throughput like stopwatch.hpp: from the first job to the last, for at most two seconds.
export class Watch {
    #rows; #done = 0; #start = 0; #over;

    constructor(rows) {
        this.#rows = rows;
        this.over = new Promise((resolve) => (this.#over = resolve));
    }

    // Records `count` handled jobs. Returns false once the run has ended.
    jobs(count) {
        const now = performance.now();
        if (this.#done === 0) this.#start = now;
        this.#done += count;
        const goesOn = this.#done < this.#rows && now - this.#start < 2000;
        if (!goesOn) this.#over([this.#done - count, (now - this.#start) / 1000]);
        return goesOn;
    }

    async report() {
        console.log((await this.over).join(" "));
        process.exit(0);
    }
}
