// Decides which projects move together. Networks, volumes and proxies do not span both engines.
import { proxiesAskedBy, proxyOf } from "./roles.js";
import { note, type Row, refusal } from "./rows.js";

const PREDEFINED_NETWORKS = ["bridge", "host", "none"];

/** A container of either engine. */
export interface Member {
  /** Its project, or `container NAME` if it has none. */
  readonly owner: string;
  readonly image: string;
  readonly networks: readonly string[];
  /** The container whose network namespace it has, which is usually itself. */
  readonly namespace?: string;
  readonly volumes: readonly string[];
  /** Its labels and variables, each as `NAME=VALUE`. */
  readonly settings: readonly string[];
}

/** By owner: the things that it may share with others, such as `network proxy`. */
export type Ties = ReadonlyMap<string, ReadonlySet<string>>;

/** Returns the owner of a container that belongs to no project. No project's name has a space. */
export function loneOwner(container: string): string {
  return `container ${container}`;
}

export function isLone(owner: string): boolean {
  return owner.includes(" ");
}

/** Tells whether every engine has a network of this name. */
export function isPredefined(network: string): boolean {
  return PREDEFINED_NETWORKS.includes(network);
}

/** Returns a map's entries as `NAME=VALUE`. */
export function assignments(
  values: Readonly<Record<string, unknown>> | null | undefined,
): string[] {
  return Object.entries(values ?? {}).map(([name, value]) => `${name}=${value}`);
}

export function tiesOf(members: readonly Member[]): Ties {
  const presentProxies = members.map(({ image }) => proxyOf(image));
  const ties = new Map<string, Set<string>>();
  for (const { owner, image, networks, namespace, volumes, settings } of members) {
    const own = ties.get(owner) ?? new Set();
    for (const name of networks) if (!isPredefined(name)) own.add(`network ${name}`);
    if (namespace !== undefined) own.add(`the network of ${namespace}`);
    for (const name of volumes) own.add(`volume ${name}`);
    for (const name of [proxyOf(image), ...proxiesAskedBy(settings)]) {
      if (name !== undefined && presentProxies.includes(name)) own.add(`the proxy ${name}`);
    }
    ties.set(owner, own);
  }
  return ties;
}

/** Returns the named projects with all that must move with them, and a note for each of those. None is `excepted`. */
export function withCompanions(
  named: readonly string[],
  ties: Ties,
  excepted: readonly string[] = [],
): { projects: string[]; rows: Row[] } {
  const available = new Map([...ties].filter(([owner]) => !excepted.includes(owner)));
  const added = reach(named, available).filter(({ owner }) => !isLone(owner));
  return {
    projects: [...new Set(named), ...added.map(({ owner }) => owner)].sort(),
    rows: added.map(({ owner, tie, from }) =>
      note(owner, `it moves too, because it shares ${tie} with ${from}`),
    ),
  };
}

/**
 * Frees the others from these staying projects, of which nothing runs. Those can follow later. They keep
 * their volumes, and the `restricted` networks, whose settings only their files may have.
 */
export function withoutIdle(
  ties: Ties,
  idle: readonly string[],
  restricted: readonly string[],
): Ties {
  const lasts = (tie: string): boolean =>
    tie.startsWith("volume ") || restricted.some((name) => tie === `network ${name}`);
  const entries = [...ties].map(([owner, own]) => {
    const kept = idle.includes(owner) ? new Set([...own].filter(lasts)) : own;
    return [owner, kept] as const;
  });
  return new Map(entries);
}

/** Refuses the projects that are tied to a refused or excepted project, or to a container that cannot move. */
export function refuseCompanions(
  projects: readonly string[],
  refused: ReadonlySet<string>,
  ties: Ties,
): Row[] {
  const staying = [...refused, ...[...ties.keys()].filter(isLone)];
  const tied = reach(staying, ties).filter(({ owner }) => projects.includes(owner));
  return tied.map(({ owner, tie, from }) => {
    const hint = isLone(from)
      ? `stop that container, or add ${from.replace(/.* /, "")} to the command to move it too`
      : undefined;
    return refusal(owner, `it shares ${tie} with ${from}, which stays`, hint);
  });
}

/** Lists the other owners that are tied to these, directly or not, each with the link that leads to it. */
function reach(
  start: readonly string[],
  ties: Ties,
): { owner: string; tie: string; from: string }[] {
  const seen = new Set(start);
  const links = [];
  // The loop also visits the owners that it adds.
  for (const from of seen) {
    for (const [owner, own] of ties) {
      const tie = [...own].find((candidate) => ties.get(from)?.has(candidate));
      if (tie === undefined || seen.has(owner)) continue;
      seen.add(owner);
      links.push({ owner, tie, from });
    }
  }
  return links;
}
