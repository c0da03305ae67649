// A handler that does nothing, as a resident process or, with a port and a number of processes, as an HTTP server.
import cluster from "node:cluster";
import { createServer } from "node:http";
import { work } from "../../examples/resident/node/rowq.mjs";

const [port, processes] = process.argv.slice(2).map(Number);
if (processes > 1 && cluster.isPrimary) {
    // It waits for its children at the end, so that their CPU time counts.
    const children = Array.from({ length: processes }, () => cluster.fork());
    process.on("SIGTERM", () => children.forEach((child) => child.process.kill()));
} else if (port) {
    createServer((request, response) => request.resume().on("end", () => response.writeHead(204).end())).listen(port, "127.0.0.1");
} else {
    await work({ nothing() {} });
}
