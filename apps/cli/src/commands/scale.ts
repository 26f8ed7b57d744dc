import { dirname, extname, join } from "node:path";
import type { Context } from "../context.js";
import { CliError } from "../errors.js";
import type { UnitContext } from "../units/outcome.js";
import { unitArgument } from "../units/unit-source.js";
import type { WaitOptions } from "../units/wait.js";
import { bringTo } from "./desire.js";
import { destroy } from "./destroy.js";

const INSTANCES_MAX = 99_999;

/** scale: instances 1 to `count` of a template run, and none with a higher number is there. */
export async function scale(
  context: UnitContext,
  arg: string,
  count: string,
  options: WaitOptions & { readonly block: boolean },
): Promise<void> {
  const { missing, surplus } = await instancesToScale(context, arg, count);
  if (missing.length > 0) {
    await bringTo(context, missing, "launched", { ...options, replace: false, verb: "start" });
  }
  await destroy(context, surplus, options);
  if (missing.length + surplus.length === 0) {
    await context.output.say(`${unitArgument(arg).name.name} has ${count} instances\n`);
  }
}

/** Instances to start, and those to destroy, the highest first. */
export async function instancesToScale(
  { api }: Context,
  arg: string,
  count: string,
): Promise<{ readonly missing: string[]; readonly surplus: string[] }> {
  const { name: template, path } = unitArgument(arg);
  if (!template.isTemplate) {
    throw new CliError(`${template.name} is not a template`, {
      hint: "give a template name such as web@",
      exitCode: 2,
    });
  }
  if (!/^\d+$/.test(count)) {
    throw new CliError(`"${count}" is not a number of instances`, { exitCode: 2 });
  }
  const wanted = Number(count);
  if (wanted > INSTANCES_MAX) {
    const message = `cannot scale ${template.name} to ${count}: the limit is ${INSTANCES_MAX} instances`;
    throw new CliError(message, { exitCode: 2 });
  }
  const instance = (i: number): string => `${template.prefix}@${i}.${template.type}`;
  const units = await api.units();
  const known = new Map(units.map((unit) => [unit.name, unit]));
  const missing = Array.from({ length: wanted }, (_, i) => instance(i + 1)).filter(
    (name) => known.get(name)?.desired !== "launched",
  );
  const numbers = units.map(({ name }) => Number(/@(\d+)\.[a-z]+$/.exec(name)?.[1] ?? 0));
  const surplus = [...new Set(numbers)]
    .filter((i) => i > wanted && known.has(instance(i)))
    .sort((a, b) => b - a)
    .map(instance);
  // The template's file is looked for where the argument points.
  const asGiven = (name: string): string =>
    join(dirname(path), `${name.slice(0, name.lastIndexOf("."))}${extname(path)}`);
  return { missing: missing.map(asGiven), surplus };
}
