/** A stored unit file ends in this header, one line for each pin, and the pins' requirements. */
const HEADER = "[X-Flotilla-Pins]";
const PIN = "Pin=";
const FLEET_HEADER = "[X-Fleet]";
const REQUIREMENT = "MachineMetadata=";

const PIN_LINE = new RegExp(`^${PIN}(\\S+) (\\S+)$`);
const REQUIREMENT_LINE = new RegExp(`^${REQUIREMENT}\\S+$`);

/** Machine metadata whose key starts with this is derived from its architecture and capabilities. */
export const MACHINE_FACT_PREFIX = "flotilla.";

/** The machine capability that each kind of reference requires. Stored unit files have these names. */
const CAPABILITIES: ReadonlyMap<string, string> = new Map([
  ["image", "containers"],
  ["aci", "aci"],
  ["addresses", "network-addresses"],
  ["confined", "confinement"],
  ["docker-api", "docker-api"],
  ["image-volume", "image-volume-key"],
  ["ingress", "ingress-options"],
  ["network", "network"],
  ["pods", "pods"],
  ["quadlet", "quadlet-keys"],
  ["secret", "secrets"],
  ["config", "secrets"],
  ["signature", "trust"],
  ["snapshots", "snapshots"],
  ["store", "store"],
  ["variables", "variable-sets"],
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
  const pins = start === -1 ? undefined : readTrailer(content.slice(start + HEADER.length + 2));
  if (pins === undefined) return { source: content, pins: {} };
  // Two newlines end a last line that is continued with a backslash.
  return { source: content.slice(0, start).replace(/\n$/, ""), pins };
}

/** Returns undefined unless the text after the header has the form that {@link withPins} writes. */
function readTrailer(text: string): Pins | undefined {
  if (!text.endsWith("\n")) return undefined;
  const [pins = "", ...rest] = text.slice(0, -1).split(`\n${FLEET_HEADER}\n`);
  const required = rest.flatMap((part) => part.split("\n"));
  if (rest.length > 1 || !required.every((line) => REQUIREMENT_LINE.test(line))) return undefined;
  const pairs = pins.split("\n").map((line) => PIN_LINE.exec(line)?.slice(1));
  return pairs.every((pair) => pair !== undefined) ? Object.fromEntries(pairs) : undefined;
}

/** Returns the unit file with these pins in place of any that it has. Throws if one contains whitespace. */
export function withPins(content: string, pins: Pins): string {
  const { source } = splitPins(content);
  const lines = Object.keys(pins)
    .sort()
    .map((reference) => `${PIN}${reference} ${pins[reference]}`);
  const bad = lines.find((line) => !PIN_LINE.test(line));
  if (bad !== undefined) throw new TypeError(`invalid pin: ${JSON.stringify(bad)}`);
  if (lines.length === 0) return source;
  return `${source}\n\n${[HEADER, ...lines, ...requirements(pins)].join("\n")}\n`;
}

/** Written as fleet's options, so that daemons that know nothing of pins keep the unit away too. */
function requirements(pins: Pins): string[] {
  const facts = Object.entries(pins).flatMap(([reference, version]) => {
    const [kind = "", name] = reference.split(":", 2);
    if (kind === "parent") return [`parent.${name}=yes`];
    if (kind === "architectures") return version.split(",").map((one) => `architecture=${one}`);
    return CAPABILITIES.has(kind) ? [`${CAPABILITIES.get(kind)}=yes`] : [];
  });
  const lines = [...new Set(facts)]
    .sort()
    .map((fact) => `${REQUIREMENT}${MACHINE_FACT_PREFIX}${fact}`);
  return lines.length === 0 ? [] : [FLEET_HEADER, ...lines];
}
