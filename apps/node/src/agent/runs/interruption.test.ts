import { expect, it } from "vitest";
import { CONSTRAINTS } from "../../daemon/features.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { wasInterrupted } from "./interruption.js";

const volume = new Map([
  ["plain", { value: {} }],
  ["replicated", { value: { standby: {} } }],
]);
const modelWith = (lines: string) =>
  parseUnit("app.service", `[Container]\nImage=localhost/app\n${lines}\n`).model;

it.each([
  ["an ordinary container", false, "Volume=plain:/data", "", {}],
  ["a container under the machine's lease", true, "[X-Flotilla]\nWhenCutOff=stop", "", {}],
  ["a container with a standby", true, "Volume=replicated:/data", "", {}],
  ["a container whose pod has a standby", true, "", "Volume=replicated:/data", {}],
  ["a container without memory", false, "Volume=replicated:/data", "", { result: "oom-kill" }],
  ["a process that the runtime has lost", true, "", "", { isLost: true }],
])("the SIGKILL of %s is an interruption: %s", (_, expected, own, pod, more) => {
  const status = { exitSignal: "SIGKILL", result: "signal", ...more };
  const view = { records: { volume }, constraints: CONSTRAINTS };
  expect(wasInterrupted(status, modelWith(own), modelWith(pod), view)).toBe(expected);
});
