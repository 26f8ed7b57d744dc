import { MACHINE_FACT_PREFIX } from "@flotilla/client/internal";

type Metadata = Readonly<Record<string, string>>;

interface Described {
  readonly metadata: Metadata;
  readonly architecture?: string;
  readonly capabilities?: readonly string[];
}

/** The machine's metadata plus its architecture and capabilities, which units require as metadata. */
export function withFacts(machine: Described): Metadata {
  return { ...machine.metadata, ...factsOf(machine) };
}

/** The machine's metadata as its operator set it. */
export function withoutFacts(machine: Described): Metadata {
  const facts = factsOf(machine);
  const entries = Object.entries(machine.metadata);
  return Object.fromEntries(entries.filter(([key]) => !Object.hasOwn(facts, key)));
}

function factsOf({ architecture, capabilities = [] }: Described): Metadata {
  const facts = capabilities.map((name) => [`${MACHINE_FACT_PREFIX}${name}`, "yes"]);
  if (architecture !== undefined) facts.push([`${MACHINE_FACT_PREFIX}architecture`, architecture]);
  return Object.fromEntries(facts);
}
