import { expect, it, onTestFinished, vi } from "vitest";
import { AttachedRuns } from "../images/attached-runs.js";
import { LATEST } from "./context.js";
import { UpdateAgent, type UpdateAgentOptions } from "./update-agent.js";

const OLD = { id: "a".repeat(32), version: "1.0.0", format: 1 };
const NEW = { id: "b".repeat(32), version: "1.1.0", format: 1 };

/** Starts an agent whose turn it is, while a one-off container is attached. */
function agentWithMigration(timeoutMs: number) {
  const attached = new AttachedRuns();
  let finish = () => {};
  void attached.during("migrate.service", () => new Promise<void>((resolve) => (finish = resolve)));
  const turns = { m: { at: 1, release: NEW.id, from: OLD } };
  const update = { policy: { timeoutMs, healthyMs: 0, rejoinMs: 1_000 }, turns };
  const status = { current: OLD, isTrial: false, running: "current", failed: {} };
  const slots = {
    kind: "directory",
    status: async () => status,
    activate: vi.fn(),
    apply: vi.fn(),
  };
  const attachedUnits = vi.fn(() => attached.units());
  const log = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const agent = new UpdateAgent({
    machineId: "m",
    slots,
    attachedUnits,
    log,
    statuses: () => [],
    releases: { fetch: vi.fn(), with: vi.fn() },
    keys: { of: (kind) => kind },
    store: { txn: async () => ({ succeeded: true, revision: 1 }) },
    view: {
      machines: new Map(),
      records: { update: new Map([[LATEST, { value: update }]]), updateReport: new Map() },
      onChange: () => () => {},
      reaches: vi.fn(),
    },
  } as unknown as UpdateAgentOptions);
  onTestFinished(() => agent[Symbol.asyncDispose]());
  return { slots, attachedUnits, log, finish };
}

it("restarts the daemon only after an attached one-off container has finished", async () => {
  const { slots, attachedUnits, finish } = agentWithMigration(600_000);
  await expect.poll(() => attachedUnits.mock.calls.length, { timeout: 10_000 }).toBeGreaterThan(2);
  expect(slots.activate).not.toHaveBeenCalled();
  finish();
  await expect.poll(() => slots.apply, { timeout: 10_000 }).toHaveBeenCalled();
});

it("fails the turn and names the container if that stays attached", async () => {
  const { slots, log } = agentWithMigration(100);
  await expect.poll(() => log.error, { timeout: 10_000 }).toHaveBeenCalled();
  expect(log.error.mock.calls[0][0].reason).toContain("migrate.service");
  expect(slots.activate).not.toHaveBeenCalled();
});
