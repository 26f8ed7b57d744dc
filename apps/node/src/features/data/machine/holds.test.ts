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
