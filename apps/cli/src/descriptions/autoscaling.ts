import type { AutoscaleDecision, Autoscaler } from "@flotilla/client";
import { formatTimeSpan } from "@flotilla/units";
import { bytes, shortTime } from "../output/times.js";

/** Returns a decision as a phrase: `from 2 to 4 instances: CPU is at 130%, target 60%`. */
export function decisionText({ from, to, reason }: Omit<AutoscaleDecision, "at">): string {
  const count = `${to} ${to === 1 ? "instance" : "instances"}`;
  return `${from === to ? "stays at" : `from ${from} to`} ${count}: ${reason}`;
}

/** Returns a policy as two lines. */
export function policyLines({ template, source, policy, base }: Autoscaler): string[] {
  const { min, max, cpu, memory, intervalMs, upWindowMs, downWindowMs } = policy;
  const targets = [
    cpu && `CPU ${cpu}%${base.cpu ? ` of ${base.cpu / 1_000} CPUs` : ""}`,
    memory && `memory ${memory}%${base.memory ? ` of ${bytes(base.memory)}` : ""}`,
  ].filter(Boolean);
  const origin = source === "file" ? " by its unit file" : "";
  const [every, up, down] = [intervalMs, upWindowMs, downWindowMs].map((ms) => formatTimeSpan(ms));
  return [
    `${template} is autoscaled${origin} between ${min} and ${max} instances, at ${targets.join(" and ")}`,
    `  sampled every ${every}; scale-up window ${up}, scale-down window ${down}`,
  ];
}

/** Returns the lines of `flotilla explain` about autoscaling. */
export function explanationLines(autoscaler: Autoscaler): string[] {
  const { count, status, decisions } = autoscaler;
  return [
    ...policyLines(autoscaler),
    `  now ${count} ${count === 1 ? "instance" : "instances"}, ${status.kind}: ${status.reason}`,
    ...decisions.map((decision) => `  ${shortTime(decision.at)} ${decisionText(decision)}`),
  ];
}
