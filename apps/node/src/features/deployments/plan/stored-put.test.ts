import { expect, it } from "vitest";
import { completedRun, RESUMED } from "./planned-runs.js";
import { decodePuts, encodePuts } from "./stored-put.js";

const encodeProgram = (program) => JSON.stringify(program, encodePuts);
const decodeProgram = (text: string) => JSON.parse(text, decodePuts);

const PUT = { type: "put", units: ["a"], desired: "launched" };
const programOf = (fields: object) => ({ tasks: [{ steps: [{ ...PUT, ...fields }] }] });

it.each([
  [{ completedAt: 5, completedFor: "digest" }, { a: completedRun(5, "digest") }],
  [{ hasRun: true, skipsWaits: true }, { a: { cause: "direct" } }],
  [
    { hasRun: true, begun: ["b"], exited: ["c"] },
    { a: RESUMED, b: RESUMED, c: completedRun() },
  ],
])("reads and writes %j of 0.7.0", (earlier, runs) => {
  expect(decodeProgram(JSON.stringify(programOf(earlier)))).toEqual(programOf({ runs }));

  const stored = encodeProgram(programOf({ runs }));
  expect(JSON.parse(stored)).toMatchObject(programOf(earlier));
  expect(decodeProgram(stored)).toEqual(programOf({ runs }));
});
