import { CliError } from "../errors.js";
import { printable } from "./printable.js";

/** Arguments are passed unevaluated, because `and` and `or` stop at the first that decides. */
type TemplateFunction = (...values: (() => unknown)[]) => unknown;

/** Go's truth: false, 0, nil and anything of length 0 are false. */
export function isTrue(value: unknown): boolean {
  return value instanceof Map || Array.isArray(value) ? lengthOf(value) > 0 : Boolean(value);
}

/** Returns a field of a struct, an element of a list, or the value of a map's key. */
export function member(value: unknown, key: unknown): unknown {
  if (value instanceof Map) return value.get(key) ?? (value.has(key) ? undefined : "");
  const fields = typeof value === "object" ? (value ?? {}) : {};
  if (Object.hasOwn(fields, `${key}`)) return Reflect.get(fields, `${key}`);
  if (Array.isArray(value)) throw new Error(`the list has no element ${key}`);
  const known = Object.keys(fields).join(", ");
  throw new CliError(`there is no field ${key}`, {
    hint: known ? `the fields are ${known}` : undefined,
  });
}

/** Formats a value as Go's `%v` does. */
export function show(value: unknown): string {
  if (value === undefined || value === null) return "<nil>";
  if (Array.isArray(value)) return `[${value.map(show).join(" ")}]`;
  if (value instanceof Map) {
    return `map[${[...value].map(([key, one]) => `${key}:${show(one)}`).join(" ")}]`;
  }
  return typeof value === "object" ? toJson(value) : `${value}`.replaceAll(/[^\n\t]+/g, printable);
}

/** Like `JSON.stringify`, for values that contain maps. */
export function toJson(value: unknown, indent?: number): string {
  const plain = (_: string, one: unknown): unknown =>
    one instanceof Map ? Object.fromEntries(one) : one;
  return JSON.stringify(value ?? null, plain, indent);
}

function lengthOf(value: unknown): number {
  return value instanceof Map ? value.size : ((value as { length?: number })?.length ?? 0);
}

function printf(format: unknown, ...values: unknown[]): string {
  return `${format}`.replaceAll(/%(-?)(\d*)(?:\.(\d+))?(.)/g, (_, left, width, most, verb) => {
    if (verb === "%") return verb;
    if (!"svdtq".includes(verb)) throw new Error(`printf has no verb %${verb}`);
    const text = show(values.shift()).slice(0, most && Number(most));
    return (verb === "q" ? JSON.stringify(text) : text)[left ? "padEnd" : "padStart"](
      Number(width),
    );
  });
}

const eager =
  (call: (...values: never[]) => unknown): TemplateFunction =>
  (...values) =>
    call(...(values.map((value) => value()) as never[]));

const firstThatIs =
  (wanted: boolean): TemplateFunction =>
  (...values) =>
    (values.find((value) => isTrue(value()) === wanted) ?? values.at(-1))?.();

/** Go's built-in functions and Docker's, by name. */
export const FUNCTIONS: Readonly<Record<string, TemplateFunction>> = {
  and: firstThatIs(false),
  eq: eager((first: unknown, ...others: unknown[]) => others.includes(first)),
  gt: eager((a: number, b: number) => a > b),
  index: eager((value: unknown, ...keys: unknown[]) => keys.reduce(member, value)),
  join: eager((list: unknown[], separator: string) => list.map(show).join(separator)),
  json: eager((value: unknown) => toJson(value)),
  len: eager(lengthOf),
  lower: eager((text: string) => text.toLowerCase()),
  lt: eager((a: number, b: number) => a < b),
  ne: eager((a: unknown, b: unknown) => a !== b),
  not: eager((value: unknown) => !isTrue(value)),
  or: firstThatIs(true),
  print: eager((...values: unknown[]) => values.map(show).join("")),
  printf: eager(printf),
  println: eager((...values: unknown[]) => `${values.map(show).join(" ")}\n`),
  slice: eager((text: string, start?: number, end?: number) => text.slice(start, end)),
  split: eager((text: string, separator: string) => text.split(separator)),
  upper: eager((text: string) => text.toUpperCase()),
};
