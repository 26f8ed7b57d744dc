import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Logger, pino } from "pino";
import { afterAll, beforeAll, expect, it } from "vitest";
import { loadConfig } from "../config/load-config.js";
import type { Config } from "../config/options.js";
import { createNode } from "./node.js";
import type { FlotillaNode } from "./running-node.js";

const directory = mkdtempSync(join(tmpdir(), "flotilla-node-"));
const lines: Record<string, unknown>[] = [];
let config: Config;
let log: Logger;
let node: FlotillaNode;

beforeAll(async () => {
  const free = "127.0.0.1:0";
  const listeners = { "listen-api": free, "listen-client": free, "listen-peer": free };
  const flags = { "data-dir": directory, "log-level": "warn", ...listeners };
  config = loadConfig({ flags, environment: {} });
  const write = (line: string): void => void lines.push(JSON.parse(line));
  log = pino({ level: config["log-level"] }, { write });
  node = await createNode({ config, log, signal: AbortSignal.timeout(30_000) });
}, 30_000);

afterAll(async () => {
  await node.drain();
  rmSync(directory, { recursive: true });
}, 30_000);

it("logs its state even at log level warn", () => {
  node.report();
  expect(lines).toContainEqual(expect.objectContaining({ msg: "state", units: [] }));
});

it("a reload changes every logger's level and reports options that need a restart", async () => {
  const part = log.child({ part: "agent" });
  part.info("before");
  await node.reload({ ...config, "log-level": "info", domain: "other.example" });
  part.info("after");
  const messages = lines.map(({ msg }) => msg);
  expect(messages).not.toContain("before");
  expect(messages).toContain("after");
  expect(lines).toContainEqual(expect.objectContaining({ level: 40, options: ["domain"] }));
});
