import { expect, it } from "vitest";
import { parseUnit } from "../../../state/units/unit-models.js";
import { WriterStops } from "./writer-stops.js";

it("waits for the process of a starting unit, but not for a unit that is blocked or restarts", async () => {
  let looks = 0;
  const unit = (name, sub, mainPid = 0) => ({ name, active: "activating", sub, mainPid });
  const units = () => [
    unit("job.service", "start", looks < 3 ? 0 : 7),
    unit("blocked.service", "preparing"),
    unit("looping.service", "auto-restart"),
  ];
  const supervisor = {
    list() {
      looks++;
      return units();
    },
    peek: (name) => units().find((one) => one.name === name),
    content: () => "[Container]\nImage=busybox\n",
  };
  const writerStops = new WriterStops();
  writerStops.start({ supervisor });
  await writerStops.spawned(() => true, AbortSignal.timeout(30_000));
  expect(looks).toBe(3);
});

it("waits for a unit that has passed the hook, although it is still preparing", async () => {
  const name = "job.service";
  const content = "[Container]\nImage=busybox\n";
  const status = { name, active: "activating", sub: "preparing", mainPid: 0 };
  let looks = 0;
  const list = () => [++looks === 3 ? Object.assign(status, { sub: "start", mainPid: 7 }) : status];
  const writerStops = new WriterStops();
  writerStops.start({ supervisor: { list, peek: () => status, content: () => content } });
  await writerStops.prepare({ name, model: parseUnit(name, content).model });
  await writerStops.spawned(() => true, AbortSignal.timeout(30_000));
  expect(status.mainPid).toBe(7);
  // Its next run has yet to pass the hook.
  await writerStops.release(name);
  Object.assign(status, { sub: "preparing", mainPid: 0 });
  expect(writerStops.running(() => true)).toEqual([]);
});

it("does not count a one-off container that has exited as running", () => {
  const supervisor = {
    list: () => [
      { name: "done.service", active: "active", sub: "exited" },
      { name: "busy.service", active: "activating", sub: "start" },
    ],
    content: () => "[Container]\nImage=busybox\n[Service]\nType=oneshot\nRemainAfterExit=yes\n",
  };
  const writerStops = new WriterStops();
  writerStops.start({ supervisor });
  expect(writerStops.running(() => true).map(({ name }) => name.name)).toEqual(["busy.service"]);
});
