const HEADER = "[X-Flotilla-Pins]";
const TRAILER =
  /\n\[X-Flotilla-Pins\]\n((?:Pin=\S+ \S+\n)+)(?:\[X-Fleet\]\n(?:MachineMetadata=\S+\n)+)?$/;

/** Machine metadata whose key starts with this is derived from its architecture and capabilities. */
export const MACHINE_FACT_PREFIX = "flotilla.";

/** The machine capability that each kind of reference requires. */
const CAPABILITIES: ReadonlyMap<string, string> = new Map([
  ["image", "containers"],
  ["aci", "aci"],
  ["network", "network"],
  ["pods", "pods"],
  ["secret", "secrets"],
  ["config", "secrets"],
  ["signature", "trust"],
  ["volumes", "volumes"],
  ["wait-for", "wait-for"],
]);

/**
 * The exact versions that a unit's references had when it was deployed, by reference: for example
 * `image:docker.io/library/nginx:latest` → digest, or `secret:db-password` → version. The cluster
 * appends them to the unit file, so they are part of its hash and a rollback restores them.
 */
export type Pins = Readonly<Record<string, string>>;

/** Splits a stored unit file into the file as it was submitted and its pins. */
export function splitPins(content: string): { readonly source: string; readonly pins: Pins } {
  const start = content.lastIndexOf(`\n${HEADER}\n`);
  const lines = start === -1 ? undefined : TRAILER.exec(content.slice(start))?.[1];
  if (lines === undefined) return { source: content, pins: {} };
  const pairs = lines
    .trimEnd()
    .split("\n")
    .map((line) => line.slice("Pin=".length).split(" "));
  // Two newlines end a last line that is continued with a backslash.
  return { source: content.slice(0, start).replace(/\n$/, ""), pins: Object.fromEntries(pairs) };
}

/** Returns the unit file with these pins in place of any that it has. Throws if one contains whitespace. */
export function withPins(content: string, pins: Pins): string {
  const { source } = splitPins(content);
  const lines = Object.keys(pins)
    .sort()
    .map((reference) => `Pin=${reference} ${pins[reference]}`);
  const bad = lines.find((line) => !/^Pin=\S+ \S+$/.test(line));
  if (bad !== undefined) throw new TypeError(`invalid pin: ${JSON.stringify(bad)}`);
  if (lines.length === 0) return source;
  return `${source}\n\n${[HEADER, ...lines, ...requirements(pins)].join("\n")}\n`;
}

/** Written as fleet's options, so that daemons that know nothing of pins keep the unit away too. */
function requirements(pins: Pins): string[] {
  const facts = Object.entries(pins).flatMap(([reference, version]) => {
    const [kind = ""] = reference.split(":", 1);
    if (kind === "architectures") return version.split(",").map((name) => `architecture=${name}`);
    return CAPABILITIES.has(kind) ? [`${CAPABILITIES.get(kind)}=yes`] : [];
  });
  const lines = [...new Set(facts)]
    .sort()
    .map((fact) => `MachineMetadata=${MACHINE_FACT_PREFIX}${fact}`);
  return lines.length === 0 ? [] : ["[X-Fleet]", ...lines];
}
