/** Decides which of a folder's units start, and in which order. */
import { parseBoolean } from "@flotilla/units";
import type { Draft } from "./draft.js";
import { HANDLERS, type Link, linksOf, PULLS, podOf, STOPS_WITH } from "./links.js";

/** A link between two units of a folder. */
export interface Edge extends Pick<Link, "kind" | "line"> {
  readonly from: Draft;
  readonly to: Draft;
}

/** The units of a folder, without its templates, and the links between them. */
export class Graph {
  readonly nodes: readonly Draft[];
  readonly edges: readonly Edge[];

  constructor(drafts: readonly Draft[]) {
    this.nodes = drafts.filter(({ name }) => !name.isTemplate);
    const byName = new Map(this.nodes.map((draft) => [draft.name.name, draft]));
    const edges: Edge[] = [];
    for (const from of this.nodes) {
      for (const { unit, ...link } of linksOf(from)) {
        const to = byName.get(unit);
        if (to !== undefined && to !== from) edges.push({ ...link, from, to });
      }
      const pod = byName.get(podOf(from) ?? "");
      if (pod && startsWithPod(from)) edges.push({ kind: "Wants", from: pod, to: from });
    }
    this.edges = edges;
  }

  /** Returns these units, and all that start with them. */
  startedWith(roots: readonly Draft[]): Set<Draft> {
    return closure(roots, (draft) => this.#namedBy(draft, PULLS));
  }

  /** Returns these units, and all that stop with them. */
  stoppedWith(roots: readonly Draft[]): Set<Draft> {
    return closure(roots, (draft) => [
      ...this.#naming(draft, STOPS_WITH),
      ...this.#namedBy(draft, ["PropagatesStopTo"]),
    ]);
  }

  /** Returns the units that are not there for a timer, a socket or a failure. */
  standalone(): Draft[] {
    const awaiting = this.nodes.filter(
      (draft) => this.#naming(draft, [...HANDLERS, "Triggers"]).length > 0,
    );
    const onDemand = this.startedWith(awaiting);
    const isTrigger = (draft: Draft): boolean => this.#namedBy(draft, ["Triggers"]).length > 0;
    return this.nodes.filter((draft) =>
      onDemand.has(draft) ? isTrigger(draft) : podOf(draft) === undefined,
    );
  }

  /** Tells whether a unit is a job that the start of one of `others` runs. */
  isJobOf(draft: Draft, others: (other: Draft) => boolean): boolean {
    return isJob(draft) && this.#naming(draft, PULLS).some(others);
  }

  /** Returns the jobs that a unit's start runs, directly or through other jobs. */
  jobsOf(draft: Draft): Draft[] {
    const pulledJobs = (unit: Draft): Draft[] => this.#namedBy(unit, PULLS).filter(isJob);
    return [...closure(pulledJobs(draft), pulledJobs)];
  }

  /** Sorts the units as After= and Before= demand. A cycle is left to the machine to report. */
  inStartOrder(): Draft[] {
    const ordered: Draft[] = [];
    const seen = new Set<Draft>();
    const visit = (draft: Draft): void => {
      if (seen.has(draft)) return;
      seen.add(draft);
      for (const earlier of this.#earlierThan(draft)) visit(earlier);
      ordered.push(draft);
    };
    for (const draft of this.nodes) visit(draft);
    return ordered;
  }

  #earlierThan(draft: Draft): Draft[] {
    const written = (later: Draft): Draft[] => [
      ...this.#namedBy(later, ["After"]),
      ...this.#naming(later, ["Before", "Triggers"]),
    ];
    const members = draft.name.type === "target" ? this.#namedBy(draft, PULLS) : [];
    return [...written(draft), ...members.filter((member) => !written(member).includes(draft))];
  }

  #namedBy(draft: Draft, kinds: readonly string[]): Draft[] {
    return this.edges.flatMap(({ kind, from, to }) =>
      from === draft && kinds.includes(kind) ? to : [],
    );
  }

  #naming(draft: Draft, kinds: readonly string[]): Draft[] {
    return this.edges.flatMap(({ kind, from, to }) =>
      to === draft && kinds.includes(kind) ? from : [],
    );
  }
}

/** Returns `roots` and everything that `next` leads to from them. */
function closure<T>(roots: readonly T[], next: (item: T) => readonly T[]): Set<T> {
  const found = new Set(roots);
  // The iteration also visits the entries that it adds.
  for (const item of found) for (const other of next(item)) found.add(other);
  return found;
}

/** Tells whether a unit runs to its end at each start, and is inactive afterwards. */
export function isJob(draft: Draft): boolean {
  const remains = parseBoolean(draft.value("Service", "RemainAfterExit") ?? "no");
  return draft.value("Service", "Type") === "oneshot" && !remains;
}

/** Tells whether a unit is a container that its pod starts. */
function startsWithPod(draft: Draft): boolean {
  const isOptional = parseBoolean(draft.value("Container", "StartWithPod") ?? "yes") === false;
  return podOf(draft) !== undefined && !isOptional;
}
