// Asks a running firewalld for its two configurations.
import ASK_FIREWALLD from "../scripts/ask-firewalld.sh?raw";
import { quote } from "../server.js";
import type { Inspection } from "./firewall.js";
import { type Permit, parsePermits, parseZones, type Zone } from "./firewalld-zones.js";

/** The options of firewall-cmd that select a configuration, each with a space after it. */
export type Scope = typeof RUNNING | typeof PERMANENT;
export const RUNNING = "";
export const PERMANENT = "--permanent ";

/** The running or the permanent configuration. */
export interface Configuration {
  readonly scope: Scope;
  readonly defaultZone: string;
  /** The zones that are in use in either configuration. */
  readonly zones: readonly Zone[];
  /** The contents of the services that these zones name. */
  readonly services: ReadonlyMap<string, readonly Permit[]>;
  /** The addresses and networks of the sets that these zones name, by `ipset:NAME`. */
  readonly sets: ReadonlyMap<string, readonly string[]>;
}

/** Both configurations. */
export interface FirewalldState {
  readonly running: Configuration;
  readonly permanent: Configuration;
}

type Server = Inspection["server"];

const TASK = "read the rules of firewalld";

/** A script that prints the zones of both configurations, for {@link zonesIn}. */
export const ZONES_SCRIPT: string = `${ASK_FIREWALLD}
ask_firewalld ${RUNNING}--list-all-zones
ask_firewalld ${PERMANENT}--list-all-zones`;

/** Returns the zones of one configuration, given the output of {@link ZONES_SCRIPT}. */
export function zonesIn(output: string, scope: Scope): Zone[] {
  return parseZones(answerTo(output, `${scope}--list-all-zones`));
}

/** Reads both configurations, and changes nothing. */
export async function readState(server: Server): Promise<FirewalldState> {
  const output = await server.run(TASK, `${ZONES_SCRIPT}\nask_firewalld --get-default-zone`);
  const defaultZone = answerTo(output, "--get-default-zone").trim();

  // Each question takes firewall-cmd a third of a second, so unused zones are left out.
  const bound = [...zonesIn(output, RUNNING), ...zonesIn(output, PERMANENT)].filter(
    ({ interfaces, sources }) => interfaces.length + sources.length > 0,
  );
  const used = new Set([defaultZone, ...bound.map(({ name }) => name)]);

  async function readConfiguration(scope: Scope): Promise<Configuration> {
    const zones = zonesIn(output, scope).filter(({ name }) => used.has(name));
    const services = await readServices(server, scope, zones);
    const sets = await readSets(server, scope, zones);
    return { scope, defaultZone, zones, services, sets };
  }
  return {
    running: await readConfiguration(RUNNING),
    permanent: await readConfiguration(PERMANENT),
  };
}

/** Follows the services that a service includes. */
async function readServices(
  server: Server,
  scope: Scope,
  zones: readonly Zone[],
): Promise<Map<string, Permit[]>> {
  const services = new Map<string, Permit[]>();
  let permits = zones.flatMap((zone) => zone.permits);
  while (permits.length > 0) {
    const names = permits.flatMap(({ service }) => service ?? []);
    const unread = names.filter((name) => !services.has(name));
    const answers = await askAbout(server, `${scope}--info-service=`, unread);
    for (const [name, answer] of answers) services.set(name, parsePermits(answer));
    permits = unread.flatMap((name) => services.get(name) ?? []);
  }
  return services;
}

async function readSets(
  server: Server,
  scope: Scope,
  zones: readonly Zone[],
): Promise<Map<string, string[]>> {
  const sources = zones.flatMap((zone) => [
    ...zone.sources,
    ...zone.permits.flatMap(({ source }) => source ?? []),
  ]);
  const names = sources.flatMap((source) => /^ipset:(.+)/.exec(source)?.[1] ?? []);
  const answers = await askAbout(server, `${scope}--get-entries --ipset=`, names);
  return new Map([...answers].map(([name, answer]) => [`ipset:${name}`, answer.split("\n")]));
}

/** Asks `question` followed by each name. The answer is empty if firewalld does not know the name. */
async function askAbout(
  server: Server,
  question: string,
  names: readonly string[],
): Promise<Map<string, string>> {
  if (names.length === 0) return new Map();
  const lines = [...new Set(names)].map((name) => `ask_firewalld ${question}${quote(name)} || :`);
  const output = await server.run(TASK, [ASK_FIREWALLD, ...lines].join("\n"));
  return new Map(names.map((name) => [name, answerTo(output, question + name)]));
}

function answerTo(output: string, question: string): string {
  const section = output.split(/^> /m).find((each) => each.startsWith(`${question}\n`));
  return section?.slice(question.length + 1) ?? "";
}
