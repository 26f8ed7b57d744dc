import {
  AUTOSCALE_KEYS,
  instanceCount,
  sampleInterval,
  scaleWindow,
  targetPercent,
} from "../keys/autoscale-keys.js";
import type { AutoscaleSettings, UnitName } from "../types.js";
import type { Settings } from "./settings.js";

const SECTION = "X-Flotilla";
const KEYS = Object.keys(AUTOSCALE_KEYS);

/** The keys that give each target its 100%. */
const BASES = {
  AutoscaleCPU: {
    keys: [`${SECTION}.CPU`, "X-Fleet.CPU", "Service.CPUQuota"],
    hint: "Add CPU=0.25 to [X-Flotilla], or CPUQuota= to [Service].",
  },
  AutoscaleMemory: {
    keys: [`${SECTION}.Memory`, "X-Fleet.Memory", "Service.MemoryMax", "Container.Memory"],
    hint: "Add Memory=256M to [X-Flotilla], or MemoryMax= to [Service].",
  },
};

/** Reads the `Autoscale…=` keys. Returns undefined if the unit is not autoscaled. */
export function readAutoscale(settings: Settings): AutoscaleSettings | undefined {
  const max = settings.last(instanceCount, SECTION, "AutoscaleMax");
  if (max === undefined) return undefined;
  const optional = {
    min: settings.last(instanceCount, SECTION, "AutoscaleMin"),
    cpu: settings.last(targetPercent, SECTION, "AutoscaleCPU"),
    memory: settings.last(targetPercent, SECTION, "AutoscaleMemory"),
    intervalMs: settings.last(sampleInterval, SECTION, "AutoscaleInterval"),
    upWindowMs: settings.last(scaleWindow, SECTION, "AutoscaleUpWindow"),
    downWindowMs: settings.last(scaleWindow, SECTION, "AutoscaleDownWindow"),
  };
  const given = Object.entries(optional).filter(([, value]) => value !== undefined);
  return { max, ...Object.fromEntries(given) };
}

/** Reports `Autoscale…=` keys that make no usable policy together. */
export function checkAutoscale(settings: Settings, name: UnitName): void {
  if (!settings.has(SECTION)) return;
  const first = KEYS.find((key) => settings.fills(SECTION, key));
  if (first === undefined) return;
  const reportProblem = (key: string, message: string, hint: string): void => {
    const problem = { code: "bad-autoscale", severity: "error", message, hint } as const;
    settings.reportProblem(problem, [`${SECTION}.${key}`]);
  };
  const lacks = (key: string): boolean =>
    !settings.fills(SECTION, key) && !settings.isBroken(SECTION, key);
  if (name.type !== "service" || (!name.isTemplate && name.template === undefined)) {
    const hint = `Name the file ${name.prefix}@.service or ${name.prefix}@.container.`;
    reportProblem(first, "Only a service template can be autoscaled.", hint);
  }
  if (lacks("AutoscaleMax")) {
    reportProblem(first, `${first}= needs AutoscaleMax=.`, "Add the largest number of instances.");
  }
  if (lacks("AutoscaleCPU") && lacks("AutoscaleMemory")) {
    reportProblem(
      first,
      "Autoscaling needs a target.",
      "Add AutoscaleCPU=60% or AutoscaleMemory=70%.",
    );
  }
  const { min = 1, max = min } = readAutoscale(settings) ?? {};
  if (min > max) {
    reportProblem(
      "AutoscaleMin",
      `AutoscaleMin=${min} exceeds AutoscaleMax=${max}.`,
      "Change either.",
    );
  }
  for (const [key, { keys, hint }] of Object.entries(BASES)) {
    const hasBase = keys.some((one) => settings.fills(...(one.split(".") as [string, string])));
    if (hasBase || !settings.fills(SECTION, key)) continue;
    reportProblem(
      key,
      `${key}= is a percentage of a reservation or limit, and there is none.`,
      hint,
    );
  }
}
