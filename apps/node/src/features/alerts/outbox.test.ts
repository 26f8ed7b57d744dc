import { describe, expect, it } from "vitest";
import { Outbox } from "./outbox.js";

const finding = (code, where, more = {}) => ({
  severity: "warning",
  code,
  where,
  id: `${code}:${where}`,
  what: "is broken",
  hint: "fix it",
  ...more,
});
const DOWN = finding("machine-down", "m2");
const FULL = finding("disk-full", "m2");
const WAITS = finding("unit-unplaced", "db", { cause: DOWN.id });

/** An outbox that gets a diagnosis every 15 s. `log` has a line for each accepted request. */
function setUp(settings = {}) {
  const receiver = { type: "json", delayMs: 60_000, severity: "warning", ...settings } as const;
  const open = (state?) =>
    new Outbox(receiver, state, async (changes) => {
      test.attempts++;
      if (test.isDown) throw new Error("refused");
      const { firing, resolved } = changes;
      const names = [...firing.map(({ id }) => `+${id}`), ...resolved.map(({ id }) => `-${id}`)];
      test.log.push([test.seconds, ...names].join(" "));
      test.last = changes;
    });
  const test = {
    log: [] as string[],
    last: undefined,
    seconds: 0,
    attempts: 0,
    isDown: false,
    outbox: open(),
    async run(seconds, ...findings) {
      for (const end = test.seconds + seconds; test.seconds < end; test.seconds += 15) {
        await test.outbox.update(findings, 1e12 + test.seconds * 1_000);
      }
    },
    changeSender() {
      test.outbox = open(JSON.parse(JSON.stringify(test.outbox.state)));
    },
  };
  return test;
}

describe("a finding", () => {
  it("is sent once when it has lasted, and once when it has cleared, whatever its text", async () => {
    const { run, log } = setUp();
    await run(90, DOWN);
    await run(510, { ...DOWN, what: "is still broken" });
    await run(600);
    expect(log).toEqual(["60 +machine-down:m2", "660 -machine-down:m2"]);
  });

  it("is not sent if it is brief", async () => {
    const { run, log, outbox } = setUp();
    await run(60, DOWN);
    await run(120);
    expect([log, outbox.state.tracked]).toEqual([[], []]);
  });

  it("is sent once if it comes and goes", async () => {
    const { run, log } = setUp();
    for (let i = 0; i < 20; i++) {
      await run(15, FULL);
      await run(30);
    }
    expect(log).toEqual(["90 +disk-full:m2"]);
  });

  it("is sent again when it becomes an error, but only the first time", async () => {
    const { run, log } = setUp();
    for (const severity of ["warning", "error", "warning", "error"]) {
      await run(120, { ...FULL, severity });
    }
    expect(log).toEqual(["60 +disk-full:m2", "120 +disk-full:m2"]);
  });

  it("has not cleared while its machine cannot be checked", async () => {
    const { run, log } = setUp();
    await run(120, FULL);
    await run(300, DOWN);
    await run(120);
    expect(log).toEqual([
      "60 +disk-full:m2",
      "180 +machine-down:m2",
      "480 -disk-full:m2 -machine-down:m2",
    ]);
  });

  it("lists its consequences, which may outlast it briefly, and has their severity", async () => {
    const test = setUp({ severity: "error" });
    const error = { ...WAITS, severity: "error" };
    await test.run(120, DOWN, error, finding("mixed-versions", "cluster"));
    expect(test.last.firing).toMatchObject([
      { severity: "error", consequences: ["db: is broken"] },
    ]);
    await test.run(30, { ...error, cause: undefined });
    await test.run(120);
    expect(test.log).toEqual(["60 +machine-down:m2", "180 -machine-down:m2"]);
  });
});

it("neither loses nor repeats an alert if the sender changes before every check", async () => {
  const test = setUp();
  for (let i = 0; i < 20; i++) {
    test.changeSender();
    await test.run(15, ...(i < 10 ? [DOWN] : []));
  }
  expect(test.log).toEqual(["60 +machine-down:m2", "210 -machine-down:m2"]);
});

it("does not wait for the clock of an earlier sender that was ahead", async () => {
  const test = setUp();
  await test.outbox.update([DOWN], 2e12);
  await test.run(120, DOWN);
  expect(test.log).toEqual(["60 +machine-down:m2"]);
});

it("retries with backoff, and delivers what came and went in the meantime", async () => {
  const test = setUp();
  test.isDown = true;
  await test.run(120, DOWN);
  await test.run(3_600);
  expect(test.outbox.state.error).toBe("refused");
  expect(test.attempts).toBeLessThan(25);
  test.isDown = false;
  await test.run(600);
  expect(test.log).toEqual([expect.stringMatching(/^\d+ \+machine-down:m2 -machine-down:m2$/)]);
  expect(test.outbox.state).toEqual({ tracked: [], lastSentAt: expect.any(Number) });
});

it("sends many findings in one message, and keeps a bounded number", async () => {
  const test = setUp();
  await test.run(300, ...Array.from({ length: 1_100 }, (_, i) => finding("unit-failed", `u${i}`)));
  expect([test.log.length, test.outbox.state.tracked.length]).toEqual([1, 1_000]);
});

it("sends heartbeats at their interval, whatever the findings", async () => {
  const { run, log } = setUp({ type: "heartbeat" });
  await run(150, DOWN);
  expect(log).toEqual(["0", "60", "120"]);
});

it.each([
  [150, finding("unit-unhealthy", "web")],
  [1_500, { ...DOWN, severity: "error" }],
])(
  "sends a new problem behind %d failed units, from a record of bounded size",
  async (count, last) => {
    const what = "x".repeat(2_000);
    const failed = Array.from({ length: count }, (_, i) =>
      finding("unit-failed", `u${i}`, { what }),
    );
    const test = setUp();
    await test.run(90, ...failed);
    await test.run(90, ...failed, last);
    expect(test.last.firing.map(({ id }) => id)).toEqual([last.id]);
    expect(JSON.stringify(test.outbox.state).length).toBeLessThan(400_000);
  },
);

describe("announcements", () => {
  const event = (code, severity) => ({ id: code, at: 5, code, severity, where: "shop", what: "" });
  const PRESENT = [
    event("image-updated", "warning"),
    event("release-failed", "error"),
    event("data-restored", "warning"),
  ];
  const receiver = { type: "json", delayMs: 60_000, severity: "error", announcesSince: 10 };

  it("are sent once, also after a failure and by the next sender", async () => {
    const sent = [];
    const failing = new Outbox(receiver, undefined, () => Promise.reject(new Error("refused")));
    await failing.update([], 30, PRESENT);

    let { state } = failing;
    for (const now of [40, 50]) {
      const outbox = new Outbox(receiver, state, async (changes) => void sent.push(changes));
      await outbox.update([], now, PRESENT);
      state = outbox.state;
    }
    expect(sent).toEqual([{ firing: [], resolved: [], announcements: PRESENT.slice(0, 2) }]);
  });

  it.each([
    [{ severity: "warning" }, ["release-failed", "data-restored"]],
    [{ severity: "error" }, ["release-failed"]],
    [{ type: "heartbeat" }, []],
  ])("are selected for a receiver with %j and no updates", async (settings, expected) => {
    const sent = [];
    const other = { ...receiver, announcesSince: undefined, ...settings };
    await new Outbox(other, undefined, async (one) => void sent.push(one)).update([], 30, PRESENT);
    expect(sent.flatMap(({ announcements = [] }) => announcements.map(({ id }) => id))).toEqual(
      expected,
    );
  });
});
