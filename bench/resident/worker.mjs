// A handler that does nothing, as a resident process or, with a port as its argument, as an HTTP server.
import { createServer } from "node:http";
import { work } from "../../examples/resident/node/rowq.mjs";

const port = process.argv[2];
if (port) {
    createServer((request, response) => request.resume().on("end", () => response.writeHead(204).end())).listen(port, "127.0.0.1");
} else {
    await work({ nothing() {} });
}
