import { describe, expect, it } from "vitest";
import { planRollout, usableFormat } from "../index.js";
import { isSelected } from "./policy.js";
import { parseWindow, untilWindow } from "./window.js";

const TICK_MS = 60_000;
const TIMEOUT_MS = 10 * TICK_MS;

function generator(seed: number) {
  let state = Math.imul(seed, 0x9e3779b1) | 1;
  return (below: number): number => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 8) % below;
  };
}

/** Runs one rollout among machines that fail and die, and checks every decision. */
function simulate(seed: number) {
  const random = generator(seed);
  const voters = [0, 1, 3, 3, 5][random(5)];
  const isBadRelease = random(4) === 0;
  const machines = Array.from({ length: Math.max(voters, 1) + random(9) }, (_, i) => ({
    id: `m${i}`,
    name: `m${i}`,
    metadata: { zone: "abc"[random(3)], ...(random(8) === 0 && { "update-channel": "beta" }) },
    isUp: true,
    isBusy: false,
    isVoter: i < voters,
    isLeader: i === 0,
    progress: "pending",
    isGone: false,
  }));
  const policy = {
    channel: "stable",
    selector: random(6) === 0 ? { zone: "a" } : {},
    ...(random(2) === 0 && { groupBy: "zone" }),
    canaries: 1 + random(2),
    concurrency: 1 + random(4),
    windows: random(4) === 0 ? ["01:00-01:30", "03:00-09:00"] : [],
    timeoutMs: TIMEOUT_MS,
  };
  const state = { phase: "running", reason: "", turns: {} };
  const hasTurn = ({ id }) => id in state.turns && !state.turns[id].outcome;
  const check = (condition, rule) => condition || expect.fail(`SEED=${seed}: ${rule}`);

  for (let tick = 0; tick < 500; tick++) {
    const now = tick * TICK_MS;
    for (const machine of machines) {
      if (tick < 200 && random(300) === 0) {
        Object.assign(machine, { isUp: false, isGone: random(2) === 0 });
      } else if (!machine.isUp) machine.isUp = !machine.isGone && random(15) === 0;
      else if (machine.isBusy) {
        Object.assign(machine, { isBusy: false, progress: isBadRelease ? "failed" : "done" });
      } else machine.isBusy = hasTurn(machine) && machine.progress === "pending";
    }
    // The metadata is part of a machine's record, which ends with its lease.
    const seen = machines.map((one) => (one.isUp ? one : { ...one, metadata: {} }));
    const plan = planRollout({ ...state, policy, machines: seen, voters, now });
    const mustStop = state.phase === "failed" || machines.some((one) => one.progress === "failed");
    check(!mustStop || plan.begin.length === 0, "stop at the first failure");
    for (const [id, outcome] of Object.entries(plan.outcomes)) state.turns[id].outcome = outcome;
    for (const id of plan.begin) state.turns[id] = { at: now };
    Object.assign(state, { phase: plan.phase, reason: plan.reason });
    check(plan.phase !== "done" || !machines.some(hasTurn), "not done during a turn");
    if (plan.begin.length === 0) continue;

    const begun = machines.filter(({ id }) => plan.begin.includes(id));
    const active = machines.filter(hasTurn);
    const proven = machines.filter(({ progress }) => progress === "done").length;
    check(
      begun.every((one) => one.isUp && isSelected(policy, one.metadata)),
      "only selected machines",
    );
    check(active.length <= policy.concurrency, "concurrency");
    check(proven >= policy.canaries || proven + active.length <= policy.canaries, "canaries");
    check(untilWindow(policy.windows.map(parseWindow), now) === 0, "windows");
    const zones = new Set(active.map(({ metadata }) => metadata.zone));
    check(!policy.groupBy || zones.size === 1, "one group at a time");
    const serving = machines.filter((one) => one.isVoter && one.isUp && !hasTurn(one)).length;
    const takesVoter = begun.some(({ isVoter }) => isVoter);
    check(!takesVoter || (voters === 1 ? active.length === 1 : serving > voters / 2), "quorum");
  }

  const left = machines.filter(
    (one) => one.isUp && one.progress === "pending" && isSelected(policy, one.metadata),
  );
  check(!machines.some(hasTurn), "every turn ends");
  check(state.phase !== "done" || left.length === 0, "done means all live machines");
  const liveVoters = machines.filter((one) => one.isVoter && one.isUp).length;
  check(state.phase !== "running" || liveVoters - 1 <= voters / 2, "only quorum blocks");
  const failed = machines.filter(({ progress }) => progress === "failed").length;
  check(failed <= policy.canaries, "a bad release reaches only the canaries");
  const hasDied = Object.values(state.turns).some(({ outcome }) => outcome !== "done");
  check(state.phase !== "failed" || isBadRelease || hasDied, "no failure without a cause");
  return `${state.phase}${machines.some(({ isGone }) => isGone) ? " with dead machines" : ""}`;
}

it("keeps its rules in simulated rollouts", () => {
  if (process.env["SEED"]) return void simulate(Number(process.env["SEED"]));
  const runs = Number(process.env["RUNS"] ?? 100);
  const endings = new Set(Array.from({ length: runs }, (_, i) => simulate(i + 1)));
  for (const ending of [
    "done",
    "failed",
    "done with dead machines",
    "running with dead machines",
  ]) {
    expect(endings).toContain(ending);
  }
});

describe("a machine that goes down during its turn", () => {
  const machine = (id, more = {}) => {
    const flags = { isUp: true, isBusy: false, isVoter: false, isLeader: false };
    return { id, name: id, metadata: {}, ...flags, progress: "pending", ...more };
  };
  const plan = (turns, now, first = machine("a", { progress: "done" })) =>
    planRollout({
      policy: {
        channel: "stable",
        selector: {},
        canaries: 1,
        concurrency: 1,
        windows: [],
        timeoutMs: 9,
      },
      phase: "running",
      reason: "",
      turns: { ...turns, b: { at: 0 } },
      machines: [first, machine("b", { isUp: false }), machine("c")],
      voters: 0,
      now,
    });

  it("is skipped after the timeout", () => {
    const turns = { a: { at: 0, outcome: "done" } };
    expect(plan(turns, 8)).toMatchObject({ phase: "running", begin: [] });
    expect(plan(turns, 9)).toMatchObject({ begin: ["c"], outcomes: { b: "lost" } });
  });

  it("keeps the rollout running, although the selector no longer matches it", () => {
    const policy = { channel: "stable", selector: { zone: "a" }, timeoutMs: 9 };
    const machines = [machine("b", { isUp: false })];
    const situation = { policy, phase: "running", turns: { b: { at: 0 } }, machines, now: 8 };
    expect(planRollout(situation)).toMatchObject({ phase: "running" });
  });

  it("stops the rollout if it is a canary, or the second one", () => {
    expect(plan({}, 9)).toMatchObject({ phase: "failed", begin: [] });
    const turns = { z: { at: 0, outcome: "done" }, a: { at: 0, outcome: "lost" } };
    expect(plan(turns, 9, machine("a", { isUp: false }))).toMatchObject({ phase: "failed" });
  });
});

it("opens windows by UTC, also across midnight", () => {
  const hours = (text, time) => untilWindow([parseWindow(text)], Date.parse(time)) / 3_600_000;
  expect(hours("Sat 22:00-04:00", "2026-01-03T21:00Z")).toBe(1);
  expect(hours("sat 22:00-04:00", "2026-01-04T03:59Z")).toBe(0);
  expect(hours("Sat 22:00-04:00", "2026-01-04T04:00Z")).toBe(162);
  expect(hours("2:00-3:00", "2026-01-04T03:00Z")).toBe(23);
  expect(() => parseWindow("Sat 25:00-26:00")).toThrow("invalid maintenance window");
});

it("allows a new format only once every machine has committed to it", () => {
  const at = (format, isChanging = false) => ({ format, isChanging });
  expect(usableFormat(1, [at(2), at(1)])).toBe(1);
  expect(usableFormat(1, [at(2), at(2, true)])).toBe(1);
  expect(usableFormat(1, [at(2), at(3)])).toBe(2);
  expect(usableFormat(2, [at(2), at(1)])).toBe(2);
});
