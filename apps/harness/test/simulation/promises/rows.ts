// Promise 1, and the parts of promises 3, 4 and 7 that concern data.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import type { Inode } from "../kernel/disk.js";
import { MAX_LOSS_SECONDS } from "../project.js";
import { isCopy } from "../scenario.js";
import type { World } from "../world.js";

/** The deployment of a command that did not succeed may take effect this much later. */
const LATE_EFFECT_MS = 600_000;
/** Rows that a container has read more recently are not looked for on the disks. */
const IDLE_MS = 500;

interface Row {
  readonly at: number;
  readonly writer: Container;
}

/** The rows that one project keeps under one mount point. */
class Dataset {
  readonly project: string;
  /** The service that owns the volume. */
  readonly name: string;
  /** The rows when a container last saw them. */
  text = "";
  seenAt = 0;
  seenBy: Container | undefined;
  firstSeenAt = 0;
  /** The commands that may have replaced the rows since. */
  permits: Command[] = [];
  /** Each time that a container found other rows than the last one had left. */
  readonly replacements: { at: number; text: string }[] = [];

  constructor(project: string, name: string) {
    this.project = project;
    this.name = name;
  }

  toString(): string {
    return `the data of ${this.name} in ${this.project}`;
  }
}

const rowsOf = (text: string) => text.split("\n").slice(0, -1);
/** A migration is acknowledged to nobody. */
const isAcknowledged = (row: string) => !row.includes(" migrated ");

/** Tells whether a command says that it deletes or replaces data of a project. */
function replacesData(command: Command, project: string): boolean {
  const { verb, operands } = command;
  if (command.accepts("abandoned-data", "overwritten-data")) return command.concerns(project);
  const namesVolume = operands.some((word) => word.replace(/^anon-/, "").startsWith(project));
  if (verb === "compose down") return command.project === project && command.has("-v", "--volumes");
  if (verb === "compose rollback") return command.project === project && command.has("--data");
  if (verb === "backup restore")
    return command.project === project || namesVolume || operands[0]?.startsWith("/");
  if (verb === "volume move") return command.has("--no-copy") || operands[0].includes("@");
  if (verb === "volume rm") return namesVolume && !operands[0].includes("@");
  return verb === "volume promote" ? namesVolume : verb === "volume snapshot restore";
}

/** As in Docker, a container that is removed may take its anonymous volume along. */
const removesContainers = ({ verb, argv }: Command) =>
  /^(compose (down|rm)|docker rm|scale)$/.test(verb) || argv.includes("--scale");

/** Tells whether a file of rows in this tree has the row. */
function hasRow({ entries }: Inode, row: string): boolean {
  return [...entries].some(([name, node]) =>
    node.type === "directory"
      ? hasRow(node, row)
      : name.startsWith("rows") && node.data.includes(`${row}\n`),
  );
}

export function watchRows(world: World): void {
  const { applications, clock } = world;
  const datasets = new Map<string, Dataset>();
  const written = new Map<string, Row>();
  const ofProject = (project: string) =>
    [...datasets.values()].filter((one) => one.project === project);
  const kindOf = ({ project, name }: Dataset) => world.files[project]?.services[name].data;
  let faultAt = 0;

  function datasetOf({ project }: Container, name: string): Dataset {
    const key = `${project} ${name}`;
    if (!datasets.has(key)) datasets.set(key, new Dataset(project, name));
    return datasets.get(key);
  }

  function checkLoss(dataset: Dataset, present: ReadonlySet<string>): void {
    const lost = rowsOf(dataset.text).filter((row) => isAcknowledged(row) && !present.has(row));
    // Copies expire, and a service with `sticky: false` has declared its rows disposable.
    if (isCopy(dataset.project)) return;
    if (world.files[dataset.project].services[dataset.name].sticky === false) return;
    if (lost.length === 0 || dataset.permits.length > 0) return;
    const spanMs = dataset.seenAt - (written.get(lost[0])?.at ?? 0);
    const mayFailOver = kindOf(dataset) === "standby" && faultAt >= dataset.seenAt - 60_000;
    if (mayFailOver && spanMs <= MAX_LOSS_SECONDS * 1_000) return;
    const { services } = world.files[dataset.project];
    const hasBadUpdate = Object.entries(services).some(
      ([name, { autoUpdate }]) =>
        autoUpdate && world.published.get(name)?.some(({ fault }) => fault),
    );
    const cause = hasBadUpdate ? "a failed automatic update" : `${kindOf(dataset)} data`;
    world.report(`1/rows lost: ${cause}`, `${dataset} lost ${lost.length} rows, from "${lost[0]}"`);
  }

  function checkCopy(dataset: Dataset, present: ReadonlySet<string>): void {
    const own = world.commands.filter(({ project }) => project === dataset.project);
    const [command] = own;
    const source = datasets.get(`${command?.value("--from")} ${dataset.name}`);
    if (own.length > 1 || !source || command.has("--checkpoint-of") || source.permits.length > 0)
      return;
    if (kindOf(source) === "unkept" || source.replacements.length > 0) return;
    // A service that was removed by name takes its anonymous volumes out of the project.
    const removal = new RegExp(` (down|rm) .*\\b${source.name}\\b`);
    const hasRemoved = (one) => one.project === source.project && removal.test(one.line);
    if (kindOf(source) === "anonymous" && world.commands.some(hasRemoved)) return;
    if (
      command.output
        .split("\n")
        .some((line) => /^ +(skip|empty)/.test(line) && line.includes(source.name))
    )
      return;
    const missing = rowsOf(source.text).find(
      (row) => written.get(row)?.at < command.beganAt && !present.has(row),
    );
    if (missing) world.report("4/a copy lacks rows", `${dataset} lacks "${missing}"`);
  }

  /** A one-off container and a further replica each have an anonymous volume of their own. */
  const hasOwnVolume = ({ project, role, task }: Container, name: string) =>
    kindOf({ project, name }) === "anonymous" && (role === "task" || !/@1\b/.test(task.sandbox.id));

  applications.on("read", (container: Container, name: string, text: string) => {
    if (hasOwnVolume(container, name)) return;
    const dataset = datasetOf(container, name);
    const { project } = dataset;
    if (dataset.seenAt === 0 && isCopy(project)) checkCopy(dataset, new Set(rowsOf(text)));
    if (text !== dataset.text) {
      const foreign = rowsOf(text).find((row) => !row.startsWith(`${project} `));
      if (foreign && !isCopy(project))
        world.report("7/rows of another project", `${dataset} has "${foreign}"`);
      checkLoss(dataset, new Set(rowsOf(text)));
      dataset.replacements.push({ at: clock.wall, text });
    }
    dataset.text = text;
    dataset.seenAt = clock.wall;
    dataset.seenBy = container;
    dataset.firstSeenAt ||= clock.wall;
    dataset.permits = dataset.permits.filter(
      ({ endedAt = clock.wall, succeeded }) => !succeeded && clock.wall < endedAt + LATE_EFFECT_MS,
    );
  });

  applications.on("write", (container: Container, name: string, row: string) => {
    if (hasOwnVolume(container, name)) return;
    const dataset = datasetOf(container, name);
    const [command, other] = world.running.filter((one) => one.concerns(dataset.project));
    const isRestoring = command?.verb === "compose rollback" && command.has("--data") && !other;
    const isRepeat = container.role === "job" && !container.task.env.SERVICE.startsWith("report");
    const isRestored = dataset.replacements.at(-1)?.at >= command?.beganAt;
    const earlier = rowsOf(isRestoring && isRepeat && isRestored ? dataset.text : "").findLast(
      (one) => one.includes(` migrated ${container.service} `),
    );
    if (
      earlier?.startsWith(row.replace(/#\d+$/, "")) &&
      written.get(earlier)?.writer.task.exitCode === 0
    ) {
      world.report("3/a data rollback repeats a job", `${dataset} had "${earlier}" already`);
    }
    dataset.text += `${row}\n`;
    written.set(row, { at: clock.wall, writer: container });
  });

  world.on("fault", () => {
    faultAt = clock.wall;
  });

  // A checkpoint is dated by the clock of the leader that took it.
  const leaderOffsets = new Set<number>();
  for (const event of ["fault", "end"]) {
    world.on(event, () => leaderOffsets.add(world.cluster.leader?.clockOffsetMs ?? 0));
  }

  world.on("begin", (command: Command) => {
    for (const dataset of datasets.values()) {
      const { isExcluded } = world.files[dataset.project]?.services[dataset.name] ?? {};
      if (isExcluded && command.verb === "backup restore" && command.has("--project")) continue;
      const isRemoved = kindOf(dataset) === "anonymous" && removesContainers(command);
      if (isRemoved || replacesData(command, dataset.project)) dataset.permits.push(command);
    }
  });

  // A removal that was refused has no late effect, and excuses no loss.
  world.on("end", (command: Command) => {
    const wasRefused = !command.succeeded && !command.wasInterrupted && !command.sawFault;
    if (command.verb !== "volume rm" || !wasRefused || !world.isHealthy) return;
    for (const dataset of datasets.values())
      dataset.permits = dataset.permits.filter((one) => one !== command);
  });

  // No container may ever read these rows again, so a disk must have at least the oldest one.
  world.checks.push(() => {
    for (const dataset of datasets.values()) {
      const { project, seenAt, text, permits } = dataset;
      if (isCopy(project) || permits.length > 0 || seenAt > clock.wall - IDLE_MS) continue;
      if (["anonymous", "standby"].includes(kindOf(dataset))) continue;
      // A command that began before the first read has left no permit.
      const hasLeftNoPermit = (one: Command) =>
        one.beganAt <= dataset.firstSeenAt && replacesData(one, project);
      const row = rowsOf(text).find(isAcknowledged);
      if (row === undefined || world.commands.some(hasLeftNoPermit)) continue;
      if (!world.cluster.machines.some(({ disk }) => hasRow(disk.get("/"), row)))
        world.report(`1/rows deleted: ${kindOf(dataset)} data`, `no disk has ${dataset}`);
    }
  });

  // "… runs revision N again, with its data."
  world.checks.push(async ([command, ...others]) => {
    const [, revision] = /runs revision (\d+) again, with its data\.$/m.exec(command.output) ?? [];
    if (revision === undefined || others.length > 0 || command.sawFault) return;
    const history = await world.history(command.project);
    const at = history.find((one) => one.revision === Number(revision))?.checkpoint?.at;
    const earliest = at - Math.max(...leaderOffsets);
    const latest = at - Math.min(...leaderOffsets);
    const taker = world.commands.findLast(({ output }) =>
      output.includes(`Checkpoint of revision ${revision} (`),
    );
    for (const dataset of ofProject(command.project)) {
      const skips = (taker ?? command).output.split("\n").filter((line) => /^ +skip /.test(line));
      const { seenAt, seenBy } = dataset;
      // No container has read the restored data if the rollback has stopped the last one.
      const isUnread = seenBy.startedAt < command.beganAt && !seenBy.task.isAlive;
      if (seenAt < command.beganAt || isUnread || skips.some((line) => line.includes(dataset.name)))
        continue;
      const rows = rowsOf(dataset.text).map((row) => ({ row, ...written.get(row) }));
      const late = rows.find((one) => one.writer?.startedAt > latest && one.at < command.beganAt);
      if (late && rows[0].at < earliest) {
        world.report(
          `4/a data rollback left ${kindOf(dataset)} data`,
          `${dataset} still has "${late.row}"`,
        );
      }
    }
  });

  // "Restored PATH …" is true only if the containers then see the restored files at that path.
  world.checks.push(async ([command, ...others]) => {
    const { verb, project, succeeded, process } = command;
    if (verb !== "backup restore" || !succeeded || others.length > 0) return;
    for (const { task, directories } of applications.serving(project ?? command.directory)) {
      const path = `/srv/${command.directory}/${task.env.SERVICE}`;
      const mounted = directories.get(`/data/${task.env.SERVICE}`);
      const inPlace = task.host === process.host ? task.host.disk.find(path) : undefined;
      if (mounted && inPlace?.entries.has("rows") && inPlace !== mounted) {
        world.report(
          "4/a restore detached a directory",
          `${task.sandbox.id} no longer uses ${path}`,
        );
      }
    }
  });

  // "… the previous version and its data were restored"
  world.checks.push(([command]) => {
    const restored = /project (\S+): the update to \S+\/(\w+):.* its data were restored/.exec(
      command.output,
    );
    const [, project, service] = restored ?? [];
    const failed = world.published.get(service)?.findLast(({ fault }) => fault);
    const dataset = datasets.get(`${project} ${service}`);
    if (!failed || !dataset || kindOf(dataset) === "unkept") return;
    const isManual = world.commands.some((one) => one.has("--pull") || one.verb === "compose pull");
    if (!isManual && dataset.text.includes(`migrated ${service} to ${failed.version}.`)) {
      world.report(
        "4/an automatic update left migrated data",
        `${dataset} has version ${failed.version}`,
      );
    }
  });
}
