// rowq's handler as a route of a web server, on the setting `port`. With the action `call`, this is a bare loop
// of `workers` clients instead.
import { Agent, createServer, request } from "node:http";
import { text } from "node:stream/consumers";
import { action, handle, newPayload, noteReady, settings } from "./program.mjs";

/** @type {Record<string, number>} */
const { port, workers } = settings;

if (action === "call") {
    const agent = new Agent({ keepAlive: true });
    const body = JSON.stringify(newPayload());
    const call = () => {
        const options = { host: "127.0.0.1", port, method: "POST", agent };
        request(options, (response) => response.resume().on("end", call)).end(body);
    };
    for (let worker = 0; worker < workers; ++worker) call();
} else {
    createServer(async (job, response) => {
        await handle(JSON.parse(await text(job)));
        response.writeHead(204).end();
    }).listen(port, "127.0.0.1", noteReady);
}
