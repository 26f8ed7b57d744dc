import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import { createClient } from "./index.js";

it("exchanges lines of JSON below 1 MiB with a node that has no frames", async () => {
  const lines: string[] = [];
  const server = createServer(async (request, response) => {
    lines.push(request.headers["content-type"] ?? "");
    response.writeHead(200, { "content-type": "application/x-ndjson" }).flushHeaders();
    for await (const line of createInterface(request)) {
      lines.push(line);
      const { data } = JSON.parse(line);
      response.write(`${data ? JSON.stringify({ type: "output", stream: "stdout", data }) : ""}\n`);
    }
    response.write('{"type":"end","code":0}\n');
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const client = createClient({ endpoints: [`http://127.0.0.1:${port}`] });
  const data = randomBytes(1024 * 1024);
  const input = Readable.from([{ type: "input", data }]);

  const output = await Readable.from(client.execRaw("a", { argv: ["cat"] }, { input })).toArray();

  expect(output.pop()).toEqual({ type: "end", code: 0 });
  expect(Buffer.concat(output.map((piece) => piece.data)).equals(data)).toBe(true);
  expect(lines.slice(0, 2)).toEqual(["application/x-ndjson", '{"argv":["cat"]}']);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThan(1024 * 1024);
});
