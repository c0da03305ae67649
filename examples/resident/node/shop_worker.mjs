// The worker of docs/tutorials/node.md.
import { work } from "rowq";

await work({
    async welcome(job) {
        const { email } = job.json();
        await job.step("greet", () => console.log(`Welcome, ${email}`));
        await job.sleep("pause", "5s");
        await job.step("tips", () => console.log(`Three tips for ${email}`));
    },
});
