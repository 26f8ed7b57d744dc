import { expect, it } from "vitest";
import { Holds } from "./holds.js";

it("waits for the process of a starting unit, but not for a unit that is held or restarts", async () => {
  let looks = 0;
  const unit = (name, sub, mainPid = 0) => ({ name, active: "activating", sub, mainPid });
  const units = () => [
    unit("job.service", "start", looks < 3 ? 0 : 7),
    unit("held.service", "preparing"),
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
  const holds = new Holds();
  holds.start({ supervisor });
  await holds.spawned(() => true, AbortSignal.timeout(30_000));
  expect(looks).toBe(3);
});

it("does not count a one-off container that has exited as running", () => {
  const supervisor = {
    list: () => [
      { name: "done.service", active: "active", sub: "exited" },
      { name: "busy.service", active: "activating", sub: "start" },
    ],
    content: () => "[Container]\nImage=busybox\n[Service]\nType=oneshot\nRemainAfterExit=yes\n",
  };
  const holds = new Holds();
  holds.start({ supervisor });
  expect(holds.running(() => true).map(({ name }) => name.name)).toEqual(["busy.service"]);
});
