import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { readBody } from "../../../api/router.js";
import { dockerServer } from "./server.js";

const HEAD = "POST /exec/1/start HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n";

it.each([
  ["with its headers", 'Content-Length: 12\r\n\r\n{"Tty":true}', ""],
  ["with its headers and input", 'Content-Length: 12\r\n\r\n{"Tty":true}in', ""],
  ["after its headers", "Content-Length: 12\r\n\r\n", '{"Tty":true}'],
  ["in chunks", "Transfer-Encoding: chunked\r\n\r\n", 'c\r\n{"Tty":true}\r\n0\r\n\r\n'],
])("separates the input from an upgrade's body that comes %s", async (_, first, second) => {
  const { promise: exchange, resolve } = Promise.withResolvers();
  const server = dockerServer(resolve);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect(server.address().port, "127.0.0.1");
  onTestFinished(() => {
    client.destroy();
    server.close();
  });

  client.write(HEAD + first);
  const { request, upgraded } = await exchange;
  onTestFinished(() => void upgraded.destroy());
  client.write(second);
  // An endpoint reads the body only after it has identified its caller.
  await nextTurn();
  expect(await readBody(request)).toEqual({ Tty: true });

  client.end(first.endsWith("in") ? "put" : "input");
  expect(await text(upgraded)).toBe("input");
});
