import { once } from "node:events";
import { createServer } from "node:net";
import { expect, it } from "vitest";
import { probeHost } from "./probe-host.js";

it("finds a host up whether or not a process listens", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `https://127.0.0.1:${server.address().port}`;
  expect(await probeHost(url, 60_000)).toBe("up");

  await once(server.close(), "close");
  expect(await probeHost(url, 60_000)).toBe("up");
});

it.each(["", "no URL", "unix:///api.sock"])("draws no conclusion from the URL %j", async (url) => {
  expect(await probeHost(url, 60_000)).toBe("unknown");
});
