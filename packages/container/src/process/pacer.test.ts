import { expect, test } from "vitest";
import { NOTIFY_BACKLOG_MAX, NotifyGate } from "./notify-gate.js";
import { OUTPUT_WINDOW_BYTES, OutputGate, SLICE_BYTES } from "./output-gate.js";
import { BURST_MS, Pacer, SHARE, TURN_MS } from "./pacer.js";

/** An event loop whose time passes only by `work` and by its timers. */
function fakeLoop() {
  let now = 0;
  const due: { run: () => void; ms: number }[] = [];
  const pacer = new Pacer({ now: () => now, later: (run, ms) => due.push({ run, ms }) });
  const turn = (): boolean => {
    const next = due.shift();
    now += next?.ms ?? 0;
    next?.run();
    return next !== undefined;
  };
  const finish = () => {
    while (turn());
  };
  const work = (ms: number) => {
    now += ms;
  };
  return { pacer, turn, finish, work, now: () => now };
}

const chunk = (data: Buffer) => ({ stream: "stdout", pid: 1, data }) as const;
const WINDOW = chunk(Buffer.alloc(OUTPUT_WINDOW_BYTES));

/** A sandbox whose writer refills the window at once, and whose reader takes 2 ms per slice. */
function flood({ pacer, work }: ReturnType<typeof fakeLoop>, onSlice: () => void): void {
  const gate: OutputGate = new OutputGate(pacer, (bytes) => gate.push(chunk(Buffer.alloc(bytes))));
  gate.push(WINDOW);
  gate.reader = ({ data }) => {
    work((2 * data.length) / SLICE_BYTES);
    onSlice();
  };
}

test("floods get a bounded part of each turn, a bounded share of the time, and equal shares", () => {
  const loop = fakeLoop();
  const slices = [0, 0, 0, 0];
  for (const i of slices.keys()) flood(loop, () => slices[i]!++);
  const workedMs = () => 2 * slices.reduce((sum, count) => sum + count);
  expect(workedMs()).toBeLessThan(TURN_MS + 2);
  while (loop.now() < 3_000) {
    const before = workedMs();
    expect(loop.turn()).toBe(true);
    expect(workedMs() - before).toBeLessThan(TURN_MS + 2);
  }
  expect(Math.abs(workedMs() - (BURST_MS + SHARE * loop.now()))).toBeLessThan(2 * TURN_MS);
  expect(Math.max(...slices) - Math.min(...slices)).toBeLessThanOrEqual(4);
});

test("a quiet unit's line and message wait for at most one slice of each flood", () => {
  const loop = fakeLoop();
  const order: string[] = [];
  for (const name of ["a", "b"]) flood(loop, () => order.push(name));
  const output = new OutputGate(loop.pacer, () => {});
  const messages = new NotifyGate(loop.pacer, () => {});
  output.reader = () => order.push("line");
  messages.reader = () => order.push("message");
  order.length = 0;
  output.push(chunk(Buffer.from("hello\n")));
  messages.push(1, Buffer.from("WATCHDOG=1"), []);
  while (order.length < 4) loop.turn();
  expect(order.slice(0, 4)).toEqual(["a", "b", "line", "message"]);
});

test("without a backlog, output is delivered at once", () => {
  const gate = new OutputGate(fakeLoop().pacer, () => {});
  const read: string[] = [];
  gate.reader = ({ data }) => read.push(String(data));
  for (const text of ["one", "two"]) gate.push(chunk(Buffer.from(text)));
  expect(read).toEqual(["one", "two"]);
  expect(gate.delivered()).toBeUndefined();
});

test("a reader's promise holds back output and credit", async () => {
  const loop = fakeLoop();
  let [granted, read] = [0, 0];
  let resume = () => {};
  const gate = new OutputGate(loop.pacer, (bytes) => {
    granted += bytes;
  });
  gate.reader = () => (read++ > 0 ? undefined : new Promise<void>((done) => (resume = done)));
  gate.push(WINDOW);
  loop.finish();
  expect([granted, read]).toEqual([0, 1]);
  resume();
  await gate.delivered();
  expect([granted, read * SLICE_BYTES]).toEqual([OUTPUT_WINDOW_BYTES, OUTPUT_WINDOW_BYTES]);
});

test("a flood of STATUS= from a helper without credit is bounded, and READY=1 survives it", () => {
  const loop = fakeLoop();
  const gate = new NotifyGate(loop.pacer, () => {});
  const read: object[] = [];
  gate.reader = (message) => read.push({ ...message });
  for (let i = 0; i < 3 * NOTIFY_BACKLOG_MAX; i++) gate.push(1, Buffer.from(`STATUS=${i}`), []);
  gate.push(1, Buffer.from("READY=1"), []);
  const inOneTurn = read.length;
  expect(inOneTurn).toBeLessThanOrEqual(20);
  loop.finish();
  expect(read).toHaveLength(inOneTurn + NOTIFY_BACKLOG_MAX + 1);
  expect(read.at(-1)).toEqual({ READY: "1" });
});
