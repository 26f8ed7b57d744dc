import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { JournalLine, RolloutInfo } from "@flotilla/client";
import { withJournalEvent } from "@flotilla/client/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { main } from "../main.js";
import { wordsOfFailed } from "./deploy.js";

it("counts instances that are added while a rollout goes on", async () => {
  const units = ["web@1.service", "web@2.service"].map((name) => ({ name, updated: true }));
  const server = createServer(({ method }, response) => {
    const known = method === "GET" ? units : units.slice(1);
    const rollout: RolloutInfo = { name: "web@.service", phase: "done", reason: "", units: known };
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify(rollout));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  let output = "";
  const write = vi.spyOn(process.stdout, "write").mockImplementation((text, ...rest) => {
    output += text;
    for (const done of rest) if (typeof done === "function") done();
    return true;
  });
  onTestFinished(() => write.mockRestore());
  const { port } = server.address() as AddressInfo;
  const env = { FLOTILLA_ENDPOINT: `http://127.0.0.1:${port}`, XDG_CONFIG_HOME: "/nowhere" };
  expect(await main(["promote", "--wait", "web@"], env)).toBe(0);
  expect(output).toContain("web@.service: 2 of 2 updated\n");
});

it("reports only the failed run's output and exit status", () => {
  const line = (source: string, message: string) =>
    withJournalEvent({ source, message } as JournalLine);
  const end = (how: string) => line("supervisor", `Main process exited, code=${how}`);
  const old = [line("stdout", "the old file works"), end("killed, status=15/TERM")];
  const started = line("supervisor", "Started Web 1.");
  const failed = end("exited, status=1/FAILURE");
  const reverted = [started, line("stdout", "the old file works again")];
  expect(wordsOfFailed([...old, started, failed, ...reverted])).toEqual([failed.message]);
  const printed = line("stderr", "no such port");
  expect(wordsOfFailed([...old, started, printed, failed, ...reverted])).toEqual([
    ...["no such port", failed.message],
  ]);
  expect(wordsOfFailed([...old, ...reverted])).toEqual([]);
});
