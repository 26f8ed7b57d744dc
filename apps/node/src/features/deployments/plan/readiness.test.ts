import { expect, it } from "vitest";
import { Readiness, STABLE_MS } from "./readiness.js";

const newJudge = () => {
  const readiness = new Readiness({ isKnown: false, isJob: false, isPatient: false });
  return (status, restarts, nowMs) =>
    readiness.judge({ status, state: { restarts, mainPid: 0 } }, nowMs).type;
};

it("does not take the moment between two restarts for an exit", () => {
  const judge = newJudge();
  for (let restarts = 0; restarts < 3; restarts++) {
    expect(judge("restarting", restarts, restarts * STABLE_MS)).not.toBe("ready");
    expect(judge("exited", restarts + 1, (restarts + 0.9) * STABLE_MS)).toBe("waiting");
  }
});

it("accepts a container that stays exited", () => {
  const judge = newJudge();
  expect([judge("exited", 0, 0), judge("exited", 0, STABLE_MS)]).toEqual(["waiting", "ready"]);
});
