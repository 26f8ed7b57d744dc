import { expect, test } from "vitest";
import { lastError } from "./log.js";

test.each([
  ['{"msg":"first","level":"error"}{"msg":"second","level":"error"}', "second"],
  ['{ "msg": "open `\\/a {\\"b\\"}`", "level": "error" }\n', 'open `/a {"b"}`'],
  [
    '{\n  "level": "error",\n  "msg": "wrapped\\n"\n}\n{"level":"warning","msg":"later"}',
    "wrapped",
  ],
  ['{"level":"warning","msg":"only"}\n{"level":"error","msg":"cut o', "only"],
  ["not JSON } {", undefined],
])("finds the last error in %j", (log, expected) => {
  expect(lastError(log)).toBe(expected);
});
