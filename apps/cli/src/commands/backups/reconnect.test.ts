import { ClientError } from "@flotilla/client";
import { expect, it, vi } from "vitest";
import { withOutcome, withResult } from "./reconnect.js";

vi.mock("node:timers/promises", () => ({ setTimeout: async () => undefined }));

const LOST = new ClientError("unreachable", "lost", { reason: "connection-lost" });
const lose = () => Promise.reject(LOST);

function statusOf(item, running = [], verification = {}) {
  const items = [
    { name: "db", machineName: "n1", method: "stop", ...item },
    { name: "cache", machineName: "n1", method: "none" },
  ];
  return { items, running: running.map((type) => ({ type })), verification };
}

/** Returns a context whose cluster gives these answers, or throws them. */
function answering(...answers) {
  async function status() {
    const answer = answers.shift();
    if (answer instanceof Error) throw answer;
    return answer;
  }
  return { api: { backups: { status, restoreOutcome: status } }, note: () => undefined };
}

const BEFORE = statusOf({ lastBackupAt: 1 });

it("waits through an outage for the end of a backup, and reports its success", async () => {
  const done = statusOf({ lastBackupAt: 2 });
  const refused = new ClientError("unreachable", "refused");
  const context = answering(BEFORE, refused, statusOf({ lastBackupAt: 1 }, ["backup"]), done);
  expect(await withResult(context, "backup", lose)).toBe(done);
});

it.each([
  [{ lastBackupAt: 1 }, "db: it was not saved"],
  [{ lastBackupAt: 1, error: "flotillad on n1 stopped" }, "db: flotillad on n1 stopped"],
])("takes no earlier backup for the lost one: %j", async (item, detail) => {
  const result = withResult(answering(BEFORE, statusOf(item)), "backup", lose);
  await expect(result).rejects.toMatchObject({ details: [detail] });
});

it("reports the result of a verification", async () => {
  const verify = (after) =>
    withResult(
      answering(statusOf({}, [], { lastVerifiedAt: 1 }), statusOf({}, [], after)),
      "verify",
      lose,
    );
  await verify({ lastVerifiedAt: 2 });
  await expect(verify({ lastVerifiedAt: 1 })).rejects.toThrow("has failed");
  await expect(verify({ error: "damaged" })).rejects.toMatchObject({ details: ["damaged"] });
});

it("passes other errors on, and says whether a lost restore still runs", async () => {
  const refusal = new ClientError("not-found", "backups are off");
  const refused = withResult(answering(BEFORE), "backup", () => Promise.reject(refusal));
  await expect(refused).rejects.toBe(refusal);
  await expect(withOutcome(answering(), () => Promise.reject(refusal))).rejects.toBe(refusal);

  const running = answering(statusOf({}, ["restore"]));
  await expect(withOutcome(running, lose)).rejects.toThrow("which continues");
  await expect(withOutcome(answering(BEFORE), lose)).rejects.toThrow("no restore runs now");
});

function startAndLose(onStarted) {
  onStarted("1");
  return lose();
}

it("waits through an outage for the end of a restore, and returns its result", async () => {
  const restored = [{ name: "db" }];
  const refused = new ClientError("unreachable", "refused");
  const context = answering(refused, { state: "running" }, { state: "done", restored });
  expect(await withOutcome(context, startAndLose)).toBe(restored);
});

it.each([
  [{ state: "failed", replaced: false }, "has replaced no data"],
  [{ state: "failed", replaced: true }, "has replaced the data, but"],
  [new ClientError("not-found", "no such restore"), "cannot tell whether"],
])("says what a lost restore has done to the data: %j", async (answer, text) => {
  await expect(withOutcome(answering(answer), startAndLose)).rejects.toThrow(text);
});
