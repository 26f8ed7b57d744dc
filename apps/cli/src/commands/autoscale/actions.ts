import type { Autoscaler, PutAutoscale } from "@flotilla/client";
import { unitArgument } from "@flotilla/deploy/internal/units";
import { formatTimeSpan } from "@flotilla/units";
import { AUTOSCALE_LIMITS } from "@flotilla/units/internal";
import { requireKeptSettings } from "../../cluster/kept-settings.js";
import type { Context } from "../../command-context.js";
import { decisionText, policyLines } from "../../descriptions/autoscaling.js";
import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import { spanOption } from "../../options/span-option.js";
import { type Columns, rowsText } from "../../output/rows.js";

/** Options of `flotilla autoscale set`. Those that are left out keep their values. */
export interface PolicyOptions {
  readonly min?: string;
  readonly max?: string;
  readonly cpu?: string;
  readonly memory?: string;
  readonly interval?: string;
  readonly upWindow?: string;
  readonly downWindow?: string;
}

type Changes = { -readonly [K in keyof PutAutoscale]: PutAutoscale[K] };

const percent = (used: number | undefined, target: number | undefined): string =>
  target === undefined ? "" : `${used === undefined ? "?" : `${Math.round(used)}%`}/${target}%`;

const COLUMNS: Columns<Autoscaler> = {
  template: ({ template }) => template,
  instances: ({ count }) => `${count}`,
  min: ({ policy }) => `${policy.min}`,
  max: ({ policy }) => `${policy.max}`,
  cpu: ({ policy, status }) => percent(status.cpu, policy.cpu),
  memory: ({ policy, status }) => percent(status.memory, policy.memory),
  source: ({ source }) => source,
  status: ({ status: { kind, reason } }) => (kind === "steady" ? kind : `${kind}: ${reason}`),
};

/** `flotilla autoscale ls`. */
export async function list(context: Context): Promise<void> {
  const { output } = context;
  await output.show(await context.api.scaling.autoscalers(), (all) =>
    rowsText(all, COLUMNS, Object.keys(COLUMNS), output),
  );
}

/** `flotilla autoscale set`. */
export async function setPolicy(
  context: Context,
  arg: string,
  options: PolicyOptions,
): Promise<void> {
  const template = templateArgument(arg);
  const changes = readChanges(options);
  const current = (await context.api.scaling.autoscalers()).find(
    (one) => one.template === template,
  );
  const merged = { ...current?.policy, ...changes };
  const { min = 1, max, cpu, memory } = merged;
  const hint = `for example: flotilla autoscale ${arg} --min 2 --max 20 --cpu 60`;
  const refusal = (message: string): CliError => new CliError(message, { hint, exitCode: 2 });
  if (max === undefined) throw refusal("--max is required");
  if (!cpu && !memory) throw refusal("--cpu or --memory is required");
  if (min > max) throw refusal(`--min ${min} exceeds --max ${max}`);
  if (Object.keys(changes).length === 0) throw refusal("no option changes the policy");
  await requireKeptSettings(context.api, () => current !== undefined);
  const result = await context.consent.send((acceptance) =>
    context.api.scaling.setPolicy(template, { ...changes, ...acceptance }),
  );
  if (current?.source === "file") {
    context.note(`this overrides the unit file's policy until flotilla autoscale rm ${arg}`);
  }
  await context.output.show(result, ({ decisions: [last] }) => {
    const change = last && last.from !== last.to ? [`Scaled ${decisionText(last)}`] : [];
    return `${[...policyLines(result), ...change].join("\n")}\n`;
  });
}

/** `flotilla autoscale rm`. */
export async function removePolicy(context: Context, arg: string): Promise<void> {
  const template = templateArgument(arg);
  await context.api.scaling.removePolicy(template);
  const left = (await context.api.scaling.autoscalers()).find((one) => one.template === template);
  await context.output.show({ template, result: "removed" }, () =>
    left ? `${policyLines(left).join("\n")}\n` : `${template} is no longer autoscaled\n`,
  );
}

function templateArgument(arg: string): string {
  const { name, isTemplate } = unitArgument(arg).name;
  if (isTemplate) return name;
  throw new CliError(`${name} is not a template`, {
    hint: "give a template name such as web@",
    exitCode: 2,
  });
}

function readChanges(options: PolicyOptions): Changes {
  const changes: Changes = {};
  for (const key of ["min", "max"] as const) {
    const text = options[key];
    if (text !== undefined) changes[key] = bounded(`--${key}`, text, "count");
  }
  for (const key of ["cpu", "memory"] as const) {
    const text = options[key]?.replace(/%$/, "");
    if (text === undefined) continue;
    if (!/^(\d+|off)$/.test(text)) {
      throw new CliError(`--${key}: "${options[key]}" is not a whole percentage`, {
        hint: `give a percentage of one instance's reservation or limit, such as --${key} 60`,
        exitCode: 2,
      });
    }
    changes[key] = text === "off" ? null : bounded(`--${key}`, text, "percent");
  }
  const { interval, upWindow, downWindow } = options;
  if (interval !== undefined) changes.intervalMs = bounded("--interval", interval, "intervalMs");
  if (upWindow !== undefined) changes.upWindowMs = bounded("--up-window", upWindow, "windowMs");
  if (downWindow !== undefined) {
    changes.downWindowMs = bounded("--down-window", downWindow, "windowMs");
  }
  return changes;
}

function bounded(option: string, text: string, kind: keyof typeof AUTOSCALE_LIMITS): number {
  const isSpan = kind.endsWith("Ms");
  const value = isSpan ? spanOption(option, text) : numberOption(option, text);
  const { min, max } = AUTOSCALE_LIMITS[kind];
  if (value >= min && value <= max) return value;
  const range = [min, max].map((limit) => (isSpan ? formatTimeSpan(limit) : limit)).join(" to ");
  throw new CliError(`${option}: "${text}" is not in the range ${range}`, { exitCode: 2 });
}
