import type { RestartPolicy, ServiceSection, ServiceType } from "../types.js";
import { absolute, checkPattern } from "./list-types.js";
import { isPlainPathCondition, isPlainPattern, isPlainText, isPlainWord } from "./plain.js";
import { boolean, oneOf, oneOfOrNumber } from "./scalar-types.js";
import type { ValueType } from "./value-type.js";

/** `notify-reload` came with systemd 253. */
export const serviceType: ValueType<ServiceType> = oneOf("service type", [
  "simple",
  "exec",
  "forking",
  "oneshot",
  "dbus",
  "notify",
  "notify-reload",
  "idle",
]);

export const restartPolicy: ValueType<RestartPolicy> = oneOf("restart policy", [
  "no",
  "on-success",
  "on-failure",
  "on-abnormal",
  "on-watchdog",
  "on-abort",
  "always",
]);

export const exitType: ValueType<"main" | "cgroup"> = oneOf("exit type", ["main", "cgroup"]);

export const notifyAccess: ValueType<ServiceSection["notifyAccess"]> = oneOf("notify access mode", [
  "none",
  "main",
  "exec",
  "all",
]);

const killModes = oneOf("kill mode", ["control-group", "mixed", "process", "none"]);

export const killMode: ValueType<ServiceSection["killMode"]> = {
  ...killModes,
  empty: "reset",
  isPlain: isPlainWord(["control-group", "mixed", "process"]),
  read: (value, context) => {
    const mode = killModes.read(value, context);
    if (mode === "none") {
      const message = "KillMode=none leaves unsupervised processes running after the unit stops.";
      context.report({ code: "deprecated", message, hint: "Use mixed or control-group." });
    }
    return mode;
  },
};

export const timeoutMode: ValueType<"terminate" | "abort" | "kill"> = oneOf("timeout mode", [
  "terminate",
  "abort",
  "kill",
]);

export const jobMode: ValueType<string> = oneOf("job mode", [
  "fail",
  "replace",
  "replace-irreversibly",
  "isolate",
  "flush",
  "ignore-dependencies",
  "ignore-requirements",
  "triggering",
]);

/** OnFailureIsolate=: a boolean, converted to the equivalent OnFailureJobMode=. */
export const isolation: ValueType<string> = {
  name: boolean.name,
  empty: "refuse",
  list: false,
  read: (value, context) => {
    const flag = boolean.read(value, context);
    return flag === undefined ? undefined : flag ? "isolate" : "replace";
  },
};

export const emergencyAction: ValueType<string> = oneOf("action", [
  "none",
  "reboot",
  "reboot-force",
  "reboot-immediate",
  "poweroff",
  "poweroff-force",
  "poweroff-immediate",
  "exit",
  "exit-force",
]);

export const collectMode: ValueType<string> = oneOf("collect mode", [
  "inactive",
  "inactive-or-failed",
]);

export const devicePolicy: ValueType<string> = oneOf("device policy", ["auto", "closed", "strict"]);

/** syslog(3)'s priorities; systemd takes their numbers, too. */
export const logLevel: ValueType<string> = oneOfOrNumber(
  "log level",
  { emerg: 0, alert: 1, crit: 2, err: 3, warning: 4, notice: 5, info: 6, debug: 7 },
  7,
);

/** ConditionX= and AssertX=: the operand with its `|` and `!`. */
export const condition: ValueType<readonly string[]> = {
  name: "condition",
  empty: "reset",
  list: true,
  isPlain: isPlainText,
  read: (value, context) => {
    const expanded = context.expand(value);
    return expanded === undefined ? undefined : [expanded];
  },
};

/** Conditions on paths, which must be absolute. */
export const pathCondition: ValueType<readonly string[]> = {
  ...condition,
  name: "path condition",
  isPlain: isPlainPathCondition,
  read: (value, context) => {
    const expanded = context.expand(value);
    if (expanded === undefined) return undefined;
    const marks = /^\|?\s*!?/.exec(expanded)![0];
    const path = absolute(expanded.slice(marks.length).trimStart(), context);
    if (path === undefined) return undefined;
    const kind = context.key.startsWith("Assert") ? "Assert" : "Condition";
    checkPattern(path, context, `${kind}PathExistsGlob`);
    return [marks.replace(/\s/g, "") + path];
  },
};

/** Conditions on path globs. */
export const patternCondition: ValueType<readonly string[]> = {
  ...pathCondition,
  isPlain: isPlainPattern,
};
