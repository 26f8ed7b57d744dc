// A backend for the ingress tests: node backend.mjs PORT VERSION [FILE]. It is unready while FILE exists.
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [port, version, unreadyFile = ""] = process.argv.slice(2);

const server = createServer(async (request, response) => {
  const { url, headers } = request;
  if (url === "/ready" && existsSync(unreadyFile)) response.statusCode = 503;
  const body = await text(request);
  response.end(JSON.stringify({ port: Number(port), version, url, headers, body }));
})
  .on("upgrade", (_request, socket) => {
    socket.write("HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
    socket.on("error", () => undefined).pipe(socket);
  })
  .listen(Number(port), "127.0.0.1");
process.on("SIGTERM", () => server.close(() => process.exit()));
