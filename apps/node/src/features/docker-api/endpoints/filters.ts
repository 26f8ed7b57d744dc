import { setFlagsFromString } from "node:v8";
import * as v from "valibot";
import { type DockerCall, DockerError } from "./call.js";

/** The values of each filter. */
export type Filters = ReadonlyMap<string, readonly string[]>;

/** Makes the test for one value of a filter. */
export type FilterOf<T> = (value: string) => (item: T) => boolean;

/** Old clients send a list of values, and new ones a set. */
const Schema = v.nullable(
  v.record(
    v.string(),
    v.nullable(v.union([v.array(v.string()), v.record(v.string(), v.boolean())])),
  ),
);

/** Every value is tested against every object, on the daemon's thread. */
const VALUES_MAX = 256;
const PATTERN_LENGTH_MAX = 256;

/** Reads the parameter `filters`. */
export function readFilters({ query }: Pick<DockerCall, "query">): Filters {
  let given: v.InferOutput<typeof Schema>;
  try {
    given = v.parse(Schema, JSON.parse(query.get("filters") || "{}"));
  } catch {
    throw new DockerError(400, "invalid filter");
  }
  const pairs = Object.entries(given ?? {})
    .map(([key, all]) => [key, Array.isArray(all) ? all : Object.keys(all ?? {})] as const)
    .filter(([, values]) => values.length > 0);
  if (pairs.flatMap(([, values]) => values).length <= VALUES_MAX) return new Map(pairs);
  throw new DockerError(400, `invalid filter: it has more than ${VALUES_MAX} values`);
}

/** Returns the test of all filters: one value of each must match, and every label. */
export function testOf<T>(
  filters: Filters,
  known: Readonly<Record<string, FilterOf<T>>>,
): (item: T) => boolean {
  const groups = [...filters].flatMap(([key, values]) => {
    const testFor = Object.hasOwn(known, key) ? known[key] : undefined;
    if (testFor === undefined) throw new DockerError(400, `invalid filter '${key}'`);
    const tests = values.map(testFor);
    return key === "label" ? tests.map((test) => [test]) : [tests];
  });
  return (item) => groups.every((tests) => tests.some((test) => test(item)));
}

/** Makes the filter for `NAME` or `NAME=VALUE`. */
export function byLabel<T>(labelsOf: (item: T) => Readonly<Record<string, string>>): FilterOf<T> {
  return (wanted) => {
    const [name = "", value] = wanted.split(/=(.*)/s);
    return (item) => {
      const labels = labelsOf(item);
      return Object.hasOwn(labels, name) && (value === undefined || labels[name] === value);
    };
  };
}

/** Makes the filter for a regular expression. As in Docker, an invalid one matches only itself. */
export function byPattern<T>(textsOf: (item: T) => readonly string[]): FilterOf<T> {
  return (source) => {
    const pattern = linear(source);
    return (item) => textsOf(item).some((text) => text === source || pattern?.test(text));
  };
}

function linear(source: string): RegExp | undefined {
  // A client's pattern must not stall the daemon. This engine takes linear time, as Go's does.
  setFlagsFromString("--enable-experimental-regexp-engine");
  try {
    return source.length > PATTERN_LENGTH_MAX ? undefined : new RegExp(source, "l");
  } catch {
    return undefined;
  }
}

/** Makes the filter for a property that is true or false. */
export function byFlag<T>(test: (item: T) => boolean): FilterOf<T> {
  return (value) => (item) => test(item) === (value === "true" || value === "1");
}
