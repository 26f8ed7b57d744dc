// Scenarios in which an operator edits, adds, renames and deletes the files of a folder, and deploys it.
import { FOLDER_NAME, type Folder, type FolderUnit } from "./folder.js";
import { Random } from "./kernel/random.js";
import type { Scenario, Step } from "./scenario.js";

/** It is never removed, because a folder must keep a file in common with its last version. */
const ANCHOR = "anchor";
const LINKS = ["requires", "wants", "partOf"] as const;

const run = (line: string, more = {}): Step => ({
  type: "command",
  directory: FOLDER_NAME,
  line,
  ...more,
});

/** Changes a folder at random, and keeps it valid. */
class Editor {
  folder: Folder;
  readonly #random: Random;
  #counter = 0;

  constructor(random: Random) {
    this.#random = random;
    const links = { requires: [], wants: [], partOf: [] };
    this.folder = { [ANCHOR]: { kind: "server", rank: 0, version: 1, isEnabled: true, ...links } };
    for (let count = random.between(2, 5); count > 0; count--) this.add();
  }

  pick(filter = (_unit: FolderUnit) => true): string | undefined {
    const stems = Object.keys(this.folder).filter(
      (stem) => stem !== ANCHOR && filter(this.folder[stem]),
    );
    return stems.length > 0 ? this.#random.pick(stems) : undefined;
  }

  add(): void {
    const kind = this.#random.pick(["server", "server", "server", "job", "target"] as const);
    const rank = this.#random.between(1, 100);
    const isEnabled = this.#random.chance(0.6);
    this.#set(this.#newStem(), { kind, rank, version: 1, isEnabled, ...this.#links(kind, rank) });
  }

  edit(): void {
    this.#change(this.pick() ?? ANCHOR, ({ version }) => ({ version: version + 1 }));
  }

  relink(): void {
    this.#change(this.pick(), ({ kind, rank }) => this.#links(kind, rank));
  }

  toggle(): void {
    this.#change(this.pick(), ({ isEnabled }) => ({ isEnabled: !isEnabled }));
  }

  schedule(): void {
    const timer = this.#random.pick(["enabled", "enabled", "disabled", undefined] as const);
    this.#change(
      this.pick(({ kind }) => kind === "job"),
      () => ({ timer }),
    );
  }

  break(): void {
    const stem = this.pick(({ kind }) => kind === "server");
    this.#change(stem, ({ version }) => ({ version: version + 1, crashes: true }));
  }

  repair(): void {
    for (const [stem, { crashes, version }] of Object.entries(this.folder)) {
      if (crashes) this.#change(stem, () => ({ version: version + 1, crashes: false }));
    }
  }

  rename(): void {
    this.#replace(this.pick(), [this.#newStem()]);
  }

  remove(): void {
    this.#replace(this.pick(), []);
  }

  /** Gives a unit and the links to it another stem, or deletes them. */
  #replace(stem: string | undefined, successors: readonly string[]): void {
    const replaced = (stems) => stems.flatMap((one) => (one === stem ? successors : one));
    const entries = Object.entries(this.folder).flatMap(([own, unit]) => {
      const links = Object.fromEntries(LINKS.map((link) => [link, replaced(unit[link])]));
      return replaced([own]).map((next) => [next, { ...unit, ...links }]);
    });
    this.folder = Object.fromEntries(entries);
  }

  /** A job has no links, or its timer would start units that the folder does not enable. */
  #links(kind: FolderUnit["kind"], rank: number): Pick<FolderUnit, (typeof LINKS)[number]> {
    const lower = Object.keys(this.folder).filter(
      (stem) => kind !== "job" && this.folder[stem].rank < rank,
    );
    const some = (probability: number) => lower.filter(() => this.#random.chance(probability));
    const partOf = some(0.15).filter((stem) => this.folder[stem].kind !== "job");
    return { requires: some(0.3), wants: some(0.2), partOf };
  }

  #change(stem: string | undefined, change: (unit: FolderUnit) => Partial<FolderUnit>): void {
    if (stem !== undefined) this.#set(stem, { ...this.folder[stem], ...change(this.folder[stem]) });
  }

  #set(stem: string, unit: FolderUnit): void {
    this.folder = { ...this.folder, [stem]: unit };
  }

  /** The order of the names decides a group's leader, so it must not follow their age. */
  #newStem(): string {
    return `${this.#random.pick([..."abuz"])}${++this.#counter}`;
  }
}

export function generateFolders(seed: number, length: number): Scenario {
  const random = new Random(seed);
  const editor = new Editor(random);
  const write = (): Step => ({ type: "write-folder", folder: editor.folder });
  const edits = {
    add: 3,
    edit: 3,
    relink: 2,
    toggle: 3,
    schedule: 2,
    rename: 3,
    remove: 2,
    break: 2,
  };
  const between: (() => Step[])[] = [
    () => [],
    () => [],
    () => [run(`compose -p ${FOLDER_NAME} rollback`)],
    () => [run(`compose -p ${FOLDER_NAME} ${random.pick(["stop", "restart"])}`)],
    () => [run("stop ./")],
    () => [
      run(`start ${editor.pick(({ kind, crashes }) => kind === "server" && !crashes) ?? ANCHOR}`),
    ],
    () => [
      { type: "reboot", machine: "all", seconds: 2 },
      { type: "wait", seconds: 20 },
    ],
  ];

  const steps = [write(), run("start ./")];
  while (steps.length < length) {
    editor.repair();
    for (let count = random.between(1, 3); count > 0; count--) editor[random.weighted(edits)]();
    const changesLeader = random.chance(0.15);
    steps.push(write(), run("deploy ./", changesLeader ? { nextAfter: 2 } : {}));
    if (changesLeader) steps.push({ type: "restart-leader" }, { type: "wait", seconds: 40 });
    steps.push(...random.pick(between)());
  }
  return { seed, machines: random.pick([1, 3]), isLocal: false, projects: {}, steps };
}
