// Stores each POST /orders/ID as a file. On SIGTERM it waits for its open requests.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { buffer } from "node:stream/consumers";

const UPLOADS = "/uploads";
const VERSION = Number(readFileSync("version", "utf8"));
/** RFC 6455, sections 1.3 and 5.2. */
const WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const TICK_FRAME = Buffer.from("\x81\x04tick", "latin1");

function sendEverySecond(stream, message) {
  const timer = setInterval(() => stream.write(message), 1_000);
  stream.on("close", () => clearInterval(timer));
  stream.write(message);
}

function stored() {
  const sizes = readdirSync(UPLOADS).map((name) => [name, statSync(join(UPLOADS, name)).size]);
  return { version: VERSION, uploads: Object.fromEntries(sizes) };
}

async function handle(request, response) {
  if (request.url === "/events") {
    response.writeHead(200, { "Content-Type": "text/event-stream" });
    sendEverySecond(response, "data: tick\n\n");
    return;
  }

  const body = await buffer(request);
  if (request.method === "POST") {
    await appendFile(join(UPLOADS, basename(request.url)), body);
    response.statusCode = 201;
  }
  response.end(request.url === "/orders" ? JSON.stringify(stored()) : "");
}

const server = createServer((request, response) => {
  handle(request, response).catch((error) => response.writeHead(500).end(String(error)));
});

server.on("upgrade", (request, socket) => {
  const key = request.headers["sec-websocket-key"];
  const accept = createHash("sha1").update(`${key}${WEBSOCKET_GUID}`).digest("base64");
  socket.on("error", () => socket.destroy());
  socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n");
  socket.write(`Sec-WebSocket-Accept: ${accept}\r\n\r\n`);
  sendEverySecond(socket, TICK_FRAME);
});

server.listen(80);
process.on("SIGTERM", () => server.close(() => process.exit()));
