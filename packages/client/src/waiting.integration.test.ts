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

const numbered = (revision, phase) => ({ ...rollout(phase), revision });

it("does not take the success of a later rollout for its own", async () => {
  const history = [numbered(2, "reverted"), numbered(3, "done")];
  const api = await answering(numbered(2, "reverting"), numbered(3, "done"), history);
  await expect(api.waitForRollout("web@.service")).rejects.toMatchObject({
    code: "rollout-failed",
    message: "web@.service was not deployed: revision 2 is reverted, and revision 3 followed it",
  });
});

it("does not take the failure of a later rollout for its own", async () => {
  const history = [numbered(2, "done"), numbered(3, "reverted")];
  const api = await answering(numbered(3, "reverted"), history);
  const outcome = await api.waitForRollout(numbered(2, "running"));
  expect(outcome).toMatchObject({ revision: 2, phase: "done" });
});

it("waits for a node that is away, or still shows the previous rollout", async () => {
  const api = await answering(null, numbered(1, "done"), numbered(2, "failed"));
  await expect(api.waitForRollout(numbered(2, "running"))).rejects.toThrow("it is failed");
});

it("rejects if the history no longer has the rollout", async () => {
  const api = await answering(numbered(30, "done"), [numbered(30, "done")]);
  await expect(api.waitForRollout(numbered(2, "running"))).rejects.toThrow("no longer known");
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
