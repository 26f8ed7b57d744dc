import { closest } from "./closest.js";

export { closest };

/** The keys of an options type. The compiler rejects a table that lacks one, or has another. */
export type KnownOptions<Options> = Readonly<Record<keyof NonNullable<Options>, true>>;

/** Our options, by the names that Node and similar libraries have for them. */
const SYNONYMS: ReadonlyMap<string, readonly string[]> = /* @__PURE__ */ new Map([
  ["abortSignal", ["signal"]],
  ["address", ["host"]],
  ["args", ["command", "argv"]],
  ["cwd", ["workingDirectory"]],
  ["env", ["environment"]],
  ["gid", ["group"]],
  ["hosts", ["endpoints"]],
  ["labels", ["metadata"]],
  ["maxBuffer", ["maxOutputBytes"]],
  ["resources", ["requests", "capacity"]],
  ["ttl", ["ttlSeconds", "lease"]],
  ["uid", ["user"]],
]);

const WARNINGS_MAX = 100;

/** It has only names, because one function may pass its options on to another. */
const reported = /* @__PURE__ */ new Set<string>();

/**
 * Emits one process warning for each unknown option that has a value. Refusing it would break released
 * programs. A correct call costs one lookup for each option, and allocates nothing.
 */
export function warnOfUnknownOptions(
  subject: string,
  options: object | undefined,
  known: Readonly<Record<string, true>>,
): void {
  // As the callback of `map`, a function gets an index here.
  if (typeof options !== "object") return;
  for (const name in options) {
    if (known[name] === true || reported.has(name)) continue;
    if (Reflect.get(options, name) !== undefined) report(subject, name, Object.keys(known));
  }
}

function report(subject: string, name: string, known: readonly string[]): void {
  if (reported.size >= WARNINGS_MAX) return;
  reported.add(name);
  // Among very short names, one letter makes another word: `gpu` is no mistyped `cpu`.
  const similar = name.length > 3 ? closest(name, known) : undefined;
  const meant = SYNONYMS.get(name)?.find((one) => known.includes(one)) ?? similar;
  const hint = meant ? `use "${meant}"` : `the options are ${known.join(", ")}`;
  // A browser has no process.
  globalThis.process?.emitWarning?.(`${subject}: unknown option ${JSON.stringify(name)}; ${hint}`, {
    code: "FLOTILLA_UNKNOWN_OPTION",
  });
}
