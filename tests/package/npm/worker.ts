import { type Job, type NewJob, work } from "rowq";

// Never called. It shows that the types refuse mistakes.
export async function mistakes(job: Job): Promise<NewJob> {
    // @ts-expect-error: a Date would come back from a step as text
    await job.step("now", () => new Date());
    // @ts-expect-error: the option is max_attempts
    await job.step("send", () => 1, { maxAttempts: 3 });
    // @ts-expect-error: a job needs a payload
    return { kind: job.kind };
}

await work({
    async welcome(job) {
        const { email } = job.json() as { email: string };
        const greeting: string = await job.step("greet", () => `Welcome, ${email}`);
        await job.sleep("pause", "1d");
        return greeting;
    },
});
