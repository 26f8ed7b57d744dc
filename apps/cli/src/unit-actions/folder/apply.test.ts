import { expect, it, onTestFinished, vi } from "vitest";
import { contextOf } from "../../../test/context.js";
import { container, folderWith } from "../../../test/folder.js";
import { prepareFolder } from "../../folder-plan/prepare.js";
import { applyFolder } from "./apply.js";

const MINUTE_MS = 60_000;

/** Begins to deploy a folder whose second unit has a new env file. The first unit's rollout waits. */
async function beginSlowDeployment() {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const units = [];
  const storedAt = new Map<string, number>();
  const secrets = {
    list: async () => [],
    set: async (kind, name) => void storedAt.set(`${kind} ${name}`, Date.now()),
  };
  const { context, printed } = contextOf({
    units: async () => units,
    findUnit: async (name) => units.find((unit) => unit.name === name),
    plan: async () => ({ waiting: [] }),
    projects: { list: async () => [] },
    volumes: { list: async () => [] },
    secrets,
  });
  const directory = folderWith({
    "first.container": container(),
    "second.container": container("EnvironmentFile=app.env"),
    "app.env": "WORD=new\n",
  });
  for (const unit of (await prepareFolder(context, directory)).units) {
    units.push({ ...unit, content: `${unit.content}# earlier\n`, folder: "shop" });
  }

  let failRollout: (error: Error) => void;
  const rollOut = () => new Promise<void>((_, reject) => (failRollout = reject));
  const applied = applyFolder(context, directory, { replace: true, block: true, rollOut });
  await expect.poll(() => failRollout).toBeDefined();

  const secret = [...storedAt.keys()].find((file) => file.startsWith("secret "));
  return {
    secrets,
    printed,
    secretAgeMs: () => Date.now() - storedAt.get(secret),
    async end() {
      failRollout(new Error("unhealthy"));
      await expect(applied).rejects.toThrow("unhealthy");
    },
  };
}

it("renews a later unit's secret within the sweep's ten minutes, until the command ends", async () => {
  const { secretAgeMs, end } = await beginSlowDeployment();
  for (let minute = 0; minute < 30; minute++) {
    await vi.advanceTimersByTimeAsync(MINUTE_MS);
    expect(secretAgeMs()).toBeLessThan(5 * MINUTE_MS);
  }

  await end();
  await vi.advanceTimersByTimeAsync(30 * MINUTE_MS);
  expect(secretAgeMs()).toBeGreaterThanOrEqual(30 * MINUTE_MS);
});

it("warns of a failed renewal, and tries again", async () => {
  const { secrets, printed, secretAgeMs, end } = await beginSlowDeployment();
  vi.spyOn(secrets, "set").mockRejectedValueOnce(new Error("no leader"));
  await vi.advanceTimersByTimeAsync(5 * MINUTE_MS);
  expect(printed).toContain("warning: cannot renew the folder's uploads: no leader");
  expect(secretAgeMs()).toBeLessThan(2 * MINUTE_MS);
  await end();
});
