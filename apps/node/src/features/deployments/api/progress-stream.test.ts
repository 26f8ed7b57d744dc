import { afterEach, expect, it, vi } from "vitest";
import { streamProgress } from "./progress-stream.js";

vi.mock("./progress.js", () => ({
  describeDeployment: ({ record }) => ({ ...record, containers: [] }),
}));
afterEach(() => vi.useRealTimers());

it("pauses between the lines of a running deployment, but not before the last", async () => {
  vi.useFakeTimers();
  const listeners = new Set<() => void>();
  const view = {
    revision: 1,
    connected: true,
    onChange(listener: () => void) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const stored = { project: "shop", id: "1", record: { phase: "preparing" } };
  const deployments = { get: () => stored, find: () => stored };
  const types: string[] = [];
  const write = (line: string) => types.push(JSON.parse(line).type);
  const call = {
    response: { writeHead() {}, write, end: write },
    signal: new AbortController().signal,
  };
  void streamProgress(call as never, stored as never, { view, deployments } as never);

  async function changeTo(phase: string) {
    stored.record = { phase };
    view.revision++;
    for (const listener of [...listeners]) listener();
    await vi.advanceTimersByTimeAsync(0);
  }
  await changeTo("running");
  expect(types).toEqual(["progress"]);
  await changeTo("done");
  expect(types).toEqual(["progress", "done"]);
  expect(listeners.size).toBe(0);
});
