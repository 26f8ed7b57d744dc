import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { AcceptedFindings } from "./accepted.js";

const finding = (code: string, more = {}) => {
  return {
    id: `${code}:x`,
    severity: "warning",
    code,
    where: "x",
    what: "so",
    hint: "fix",
    ...more,
  };
};
const ADVICE = finding("no-backups");
const LOSS = finding("volume-writes-lost", { severity: "error" });

async function accepting(...findings) {
  const state = await startImageState("m1");
  const accepted = new AcceptedFindings(state);
  for (const { id } of findings) await accepted.accept(id, findings, "ada");
  const open = (...all) => accepted.divide(all).findings;
  return { ...state, accepted, open };
}

it("hides a warning until its text or severity changes, but not its consequences", async () => {
  const { accepted, open } = await accepting(ADVICE);
  const effect = finding("unit-failed");
  expect(accepted.divide([ADVICE, { ...effect, cause: ADVICE.id }])).toEqual({
    findings: [effect],
    accepted: [{ ...ADVICE, acceptedBy: "ada", acceptedAt: expect.any(Number) }],
  });
  expect(open({ ...ADVICE, what: "worse" })).toHaveLength(1);
  expect(open({ ...ADVICE, severity: "error" })).toHaveLength(1);
});

it("keeps lost writes acknowledged whatever their text, until that is undone", async () => {
  const { accepted, open } = await accepting(LOSS);
  expect(open({ ...LOSS, what: "from a removed machine" })).toEqual([]);
  await accepted.undo(LOSS.id);
  expect(open(LOSS)).toEqual([LOSS]);
  await expect(accepted.undo(LOSS.id)).rejects.toThrow("is not accepted");
});

it("reports a warning that has cleared and returned", async () => {
  const { accepted, open, view } = await accepting(ADVICE, LOSS);
  // A diagnosis that began before the acceptance proves nothing.
  await accepted.forgetLapsed([], 0);
  await accepted.forgetLapsed([LOSS], view.revision);
  await view.refresh();
  expect(open(ADVICE, LOSS)).toEqual([ADVICE]);
});

it("refuses a present error and an unknown ID", async () => {
  const { accepted } = await accepting();
  const error = finding("unit-failed", { severity: "error" });
  await expect(accepted.accept(error.id, [error], "ada")).rejects.toThrow("it is an error");
  await expect(accepted.accept("typo", [error], "ada")).rejects.toThrow("no finding typo");
});
