import { ClientError } from "@flotilla/client";
import { expect, it, onTestFinished, vi } from "vitest";
import { contextOf } from "../../test/context.js";
import { withOutcomes } from "../cluster-units/outcome.js";
import { timedOut } from "../cluster-units/wait.js";
import { restart } from "./restart.js";

it.each([
  ["an inactive unit", { desired: "inactive" }, { desired: "launched" }],
  [
    "a completed job",
    { desired: "launched", run: { type: "succeeded", as: "job" } },
    { desired: "launched", again: true },
  ],
])("starts %s", async (_, known, request) => {
  const put = vi.fn();
  const { context } = contextOf({ unit: async (name: string) => ({ name, ...known }), put });
  await restart(context, ["a"], { block: false });
  expect(put).toHaveBeenCalledExactlyOnceWith("a.service", request);
});

it("does not wait for restarts with --no-wait", async () => {
  const asked: unknown[] = [];
  const { context, printed } = contextOf({
    unit: async (name: string) => ({ name, desired: name === "a.service" ? "loaded" : "launched" }),
    put: async (name: string, body: object) => asked.push([name, body]),
    restart: async (name: string, options: object) => asked.push([name, options]),
  });
  await restart(context, ["a", "b"], { block: false });
  expect(asked).toEqual([
    ["a.service", { desired: "launched" }],
    ["b.service", { wait: false }],
  ]);
  expect(printed).toEqual(["a", "b"].map((name) => `Triggered unit ${name}.service restart`));
});

it("restarts a loaded unit that its socket has started", async () => {
  const asked: string[] = [];
  const states = [{ active: "active" }];
  let state = "loaded";
  const { context } = contextOf({
    unit: async (name: string) => ({ name, desired: state, current: state, states }),
    put: async (_: string, { desired }) => {
      state = desired;
    },
    restart: async () => {
      asked.push(`restart while ${state}`);
      return { machine: "113f16a7cafe", result: "done" };
    },
    machines: async () => [],
  });
  await restart(context, ["a"], {});
  expect(asked).toEqual(["restart while loaded"]);
});

it("restarts the other units if one is missing, then fails", async () => {
  const { context, printed } = contextOf({
    unit: async (name: string) => {
      if (name !== "b.service")
        throw new ClientError("unknown-unit", `no ${name}`, { status: 404 });
      return { name, desired: "launched" };
    },
    restart: async () => ({ machine: "113f16a7cafe", result: "done" }),
    machines: async () => [],
  });
  const run = withOutcomes(context, (own) => restart(own, ["a", "b", "c"], {}));
  await expect(run).rejects.toThrow("no c.service");
  expect(printed).toEqual(["Unit b.service launched on 113f16a7...", "flotilla: no a.service"]);
});

it("restarts nothing after the deadline and exits with 1", async () => {
  const sent: string[] = [];
  const deadline = 50;
  // The clock advances only when the restart is aborted, so the first unit always gets its turn.
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const { context, printed } = contextOf({
    unit: async (name: string) => ({ name, desired: "launched" }),
    restart: (name: string, { signal }: { readonly signal: AbortSignal }) => {
      sent.push(name);
      return new Promise((_, reject) => {
        signal.addEventListener("abort", () => {
          clock.mockReturnValue(deadline);
          reject(signal.reason);
        });
      });
    },
  });
  const run = withOutcomes(context, (own) => restart(own, ["a", "b"], { deadline }));
  await expect(run).rejects.toMatchObject({
    message: expect.stringContaining("b.service was not restarted"),
    exitCode: 1,
  });
  expect(sent).toEqual(["a.service"]);
  expect(printed).toEqual([expect.stringContaining("gave up waiting for a.service to restart")]);
});

it("prefers a permanent failure to a timeout for the exit code", async () => {
  const { context, printed } = contextOf({});
  const run = withOutcomes(context, async ({ failures }) => {
    failures.push(new Error("a failed"), timedOut("b", "it is loaded"));
  });
  await expect(run).rejects.toThrow("a failed");
  expect(printed).toEqual([expect.stringContaining("gave up waiting for b")]);
});

it("shows progress on a terminal", async () => {
  const { isTTY, columns } = process.stderr;
  Object.assign(process.stderr, { isTTY: true, columns: 80 });
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    Object.assign(process.stderr, { isTTY, columns });
  });
  const { context } = contextOf({
    unit: async (name: string) => ({ name, desired: "launched" }),
    restart: async () => ({ machine: "113f16a7cafe", result: "done" }),
  });
  await restart(context, ["a.service", "b.service"], {});
  const shown = write.mock.calls.map(([text]) => String(text));
  expect(shown).toContainEqual(
    expect.stringMatching(/\[-{20}\] waiting for a\.service to restart/),
  );
  expect(shown).toContainEqual(expect.stringMatching(/\[#{10}-{10}\] waiting for b\.service/));
});
