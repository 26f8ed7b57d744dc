import { once } from "node:events";
import { createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { freePorts, isFree } from "./ports.js";

it("concurrent calls never return the same port", async () => {
  const ports = (await Promise.all([freePorts(10), freePorts(10)])).flat();
  expect(new Set(ports).size).toBe(20);
});

it("a port is not free while a server listens on it", async () => {
  const [port] = await freePorts(1);
  expect(await isFree(port)).toBe(true);
  const server = createServer().listen(port, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  expect(await isFree(port)).toBe(false);
});
