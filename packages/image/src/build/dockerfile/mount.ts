import { quote, syntaxError } from "./errors.js";

const ALIASES = new Map([
  ["dst", "target"],
  ["destination", "target"],
  ["src", "source"],
  ["readonly", "ro"],
  ["readwrite", "rw"],
]);
const SWITCHES = new Set(["ro", "rw", "required"]);
const OPTIONS: Readonly<Record<"bind" | "cache" | "secret" | "tmpfs", readonly string[]>> = {
  bind: ["target", "source", "from", "ro", "rw"],
  cache: ["target", "id", "sharing", "source", "from", "ro", "rw", "mode", "uid", "gid"],
  secret: ["target", "id", "source", "env", "required", "ro", "mode", "uid", "gid"],
  tmpfs: ["target", "size", "rw"],
};

/** One `RUN --mount` flag. Option names are canonical and values are unexpanded. */
export interface MountFlag {
  readonly type: keyof typeof OPTIONS;
  readonly options: ReadonlyMap<string, string>;
}

/** Parses the value of `RUN --mount`. */
export function parseMount(text: string): MountFlag {
  const options = new Map<string, string>();
  for (const field of text.match(/(?:"[^"]*"|[^,])+/g) ?? []) {
    const [, key = "", given] = /^([^=]*)(?:=(.*))?$/s.exec(field.replace(/^"(.*)"$/s, "$1"))!;
    const name = ALIASES.get(key.toLowerCase()) ?? key.toLowerCase();
    const value = given ?? (SWITCHES.has(name) ? "true" : undefined);
    if (value === undefined) throw syntaxError(`the mount option ${quote(key)} needs a value`);
    options.set(name, value);
  }
  const name = options.get("type")?.toLowerCase() ?? "bind";
  options.delete("type");
  if (!Object.hasOwn(OPTIONS, name)) {
    throw syntaxError(`unsupported mount type ${quote(name)}`, "use bind, cache, secret or tmpfs");
  }
  const type = name as MountFlag["type"];
  for (const key of options.keys()) {
    if (OPTIONS[type].includes(key)) continue;
    throw syntaxError(
      `a ${type} mount has no option ${quote(key)}`,
      `supported options: ${OPTIONS[type].join(", ")}`,
    );
  }
  if (type === "bind" && !options.has("target")) options.set("target", ".");
  const named = type === "secret" && (options.has("id") || options.has("source"));
  if (!named && !options.has("target")) {
    throw syntaxError(`a ${type} mount needs ${type === "secret" ? "id or target" : "a target"}`);
  }
  return { type, options };
}
