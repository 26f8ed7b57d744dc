import { loadUnit, parseUnitFile } from "@flotilla/units";
import { expect, it } from "vitest";
import { ServiceMachine } from "../service/machine.js";
import { StartLimit } from "../service/start-limit.js";
import { withContainer } from "./image-settings.js";

const FILE = `[Container]
Image=localhost/a
[X-Compose]
PostStart={"command":["first"]}
PostStart={"command":["second"]}
PreStop={"command":["flush"]}
`;
const MAIN_PID = 1;

/** Starts the container. Each command gets the next PID. */
function started(more = "") {
  const { service, container } = loadUnit("a.service", parseUnitFile(FILE + more)).unit;
  const settings = withContainer(service, container, undefined);
  const machine = new ServiceMachine(settings, new StartLimit(0, 0), () => 0);
  const spawned: string[] = [];
  const send = (event): void => {
    for (const action of machine.handle(event, { wall: 0, steady: 0 })) {
      if (action.type === "spawn")
        send({ type: "spawned", pid: spawned.push(action.command.path) });
    }
  };
  const exit = (pid: number, code: number) =>
    send({ type: "exited", pid, exit: { type: "exited", code }, populated: pid !== MAIN_PID });
  send({ type: "start" });
  send({ type: "executed", pid: MAIN_PID });
  return { send, exit, hooks: () => spawned.slice(1), state: () => machine.snapshot() };
}

it("keeps a container running after a failed hook, and stops it after another", () => {
  const { send, exit, hooks, state } = started();
  exit(2, 1);
  expect([state().sub, state().hookFailure]).toEqual([
    "running",
    expect.stringMatching(/^the hook first failed \(.*1/),
  ]);
  send({ type: "stop" });
  exit(3, 1);
  expect([hooks(), state().sub]).toEqual([["first", "flush"], "stop-sigterm"]);
});

it("forgets a failed hook at the next start", () => {
  const { send, exit, state } = started();
  exit(2, 1);
  exit(MAIN_PID, 0);
  send({ type: "start" });
  expect([state().mainPid, state().hookFailure]).toEqual([3, undefined]);
});

it("runs no PreStop= for a container that has exited", () => {
  const { exit, hooks, state } = started();
  for (const pid of [2, 3, MAIN_PID]) exit(pid, 0);
  expect([hooks(), state().sub]).toEqual([["first", "second"], "dead"]);
});

it("runs no hooks in a batch job", () => {
  const { exit, hooks, state } = started("[Service]\nType=oneshot\n");
  exit(MAIN_PID, 0);
  expect([hooks(), state().sub]).toEqual([[], "dead"]);
});
