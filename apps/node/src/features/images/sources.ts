import type { Audience, FollowedRecord, Link } from "../../state/kinds/kind.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { ALL_MACHINES, machineTopic, peerTopic } from "../../state/view/topics.js";
import { COPIES, keepsCopies, planReplicas } from "./replicas.js";

/** A few of an image's copies, with their machines. They let a worker decide as if it saw all. */
export const sourcesTopic = (digest: string): string => `sources:${digest}`;

/** The name is `DIGEST/MACHINE`. */
const copyTopic = (name: string): string => `copy:${name}`;

/** A holder must see enough other copies to know whether its own is surplus. */
const SOURCES = COPIES + 1;

/** A machine follows its own copies, and the sources of those images. */
export function copyFollowers({ name }: FollowedRecord<unknown>): Audience {
  const [digest = "", machine = ""] = name.split("/");
  const own = machineTopic(machine);
  return { topics: [own, copyTopic(name), ALL_MACHINES], links: [[own, [sourcesTopic(digest)]]] };
}

/**
 * Chooses the sources of each image: its oldest live copies for each architecture, so that further
 * copies change nothing. If copies are missing, the machines that must make them follow the sources.
 */
export function sourceLinks({ machines, records }: ClusterView): Map<string, Link[]> {
  const copies = new Map<string, { id: string; revision: number; hasFailed: boolean }[]>();
  for (const [name, { value, createRevision: revision }] of records.imageCopy) {
    const [digest = "", id = ""] = name.split("/");
    const copy = { id, revision, hasFailed: value.error !== undefined };
    if (machines.has(id) && !copies.get(digest)?.push(copy)) copies.set(digest, [copy]);
  }
  const isUncounted = (id: string): boolean => !keepsCopies(machines.get(id)!.value);
  const live = [...machines.values()].map(({ value }) => value);
  const links = new Map<string, Link[]>();
  for (const [digest, all] of copies) {
    all.sort((a, b) => +isUncounted(a.id) - +isUncounted(b.id) || a.revision - b.revision);
    const counts = new Map<string | undefined, number>();
    const holders = all.flatMap(({ id, hasFailed }) => {
      if (hasFailed) return [];
      const architecture = machines.get(id)?.value.architecture;
      counts.set(architecture, (counts.get(architecture) ?? 0) + 1);
      return counts.get(architecture)! <= SOURCES ? [id] : [];
    });
    const failed = all.flatMap(({ id, hasFailed }) => (hasFailed ? [id] : []));
    const { platforms = [], resolvedBy = [] } = records.image.get(digest)?.value ?? {};
    const isSafe = holders.filter((id) => !isUncounted(id)).length >= COPIES;
    const plan = isSafe
      ? undefined
      : planReplicas({ digest, platforms, machines: live, holders, failed });
    const next = plan?.candidates.slice(0, plan.missing) ?? [];
    // A worker would rank another machine above itself unless it saw that one's failure.
    const shown = [...holders, ...(isSafe ? [] : failed)];
    const peers = [holders, next, resolvedBy].flat().map(peerTopic);
    const topic = sourcesTopic(digest);
    links.set(topic, [
      [topic, [...shown.map((id) => copyTopic(`${digest}/${id}`)), ...peers]],
      ...next.map((id): Link => [machineTopic(id), [topic]]),
    ]);
  }
  return links;
}
