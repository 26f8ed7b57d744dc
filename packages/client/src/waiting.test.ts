import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { createClient } from "./client.js";

/** A node that gives these answers in turn, and then repeats the last. Null drops the connection. */
async function answering(...answers) {
  const server = createServer((request, response) => {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    if (answer === null) request.socket.destroy();
    else response.setHeader("content-type", "application/json").end(`${JSON.stringify(answer)}\n`);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return createClient({
    endpoints: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`],
  });
}

const rollout = (phase, reason = "") => ({ name: "web@.service", phase, reason, units: [] });

it.each(["done", "paused"])("waits through an outage until a rollout is %s", async (phase) => {
  const api = await answering(rollout("running"), null, rollout("running"), rollout(phase));
  expect(await api.waitForRollout("web@.service")).toEqual(rollout(phase));
});

it.each(["failed", "reverted"])("rejects when a rollout is %s", async (phase) => {
  const api = await answering(rollout("reverting"), rollout(phase, "web@1.service failed"));
  await expect(api.waitForRollout("web@.service")).rejects.toMatchObject({
    code: "rollout-failed",
    message: "web@.service was not deployed: web@1.service failed",
  });
});

it("stops waiting with the signal's reason", async () => {
  const api = await answering(rollout("running"));
  const waiting = api.waitForRollout("web@.service", { signal: AbortSignal.timeout(50) });
  await expect(waiting).rejects.toMatchObject({ name: "TimeoutError" });
});

it("waits for a deployment's outcome", async () => {
  const line = (type, phase, failure?) => ({ type, result: { action: "up", phase, failure } });
  const api = await answering(
    line("progress", "running"),
    line("done", "done"),
    line("done", "failed", { message: "db is unhealthy", hint: "see its logs" }),
    line("done", "cancelled"),
  );
  expect((await api.deployments.wait("shop", "1")).phase).toBe("done");
  await expect(api.deployments.wait("shop", "2")).rejects.toMatchObject({
    code: "deployment-failed",
    message: "the up of project shop failed: db is unhealthy",
    hint: "see its logs",
  });
  await expect(api.deployments.wait("shop", "3")).rejects.toThrow("was cancelled");
});
