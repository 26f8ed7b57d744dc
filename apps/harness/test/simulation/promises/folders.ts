// Promises 3, 4 and 5, for a folder: after a deploy, the cluster is as a first start of its files would leave it.
import type { Command } from "../command.js";
import type { Task } from "../edges/runtime.js";
import { type Folder, folderFiles, startedIn, unitNameOf } from "../folder.js";
import type { World } from "../world.js";

/** A stopped or replaced program needs a moment. */
const GRACE_MS = 5_000;

/** Lists the servers that a first start runs, each with its version. */
function serversOf(folder: Folder): string[] {
  return startedIn(folder)
    .filter((stem) => folder[stem].kind === "server")
    .map((stem) => `${unitNameOf(folder, stem)} ${folder[stem].version}`)
    .sort();
}

/** Tells whether the folder has this server in this version, whether or not it starts it. */
function hasServer(folder: Folder, server: string): boolean {
  return Object.entries(folder).some(
    ([stem, { version }]) => server === `${unitNameOf(folder, stem)} ${version}`,
  );
}

/** Returns the jobs that fail and have no timer. They are the part of a failed deployment that is known. */
function failingJobsOf(folder: Folder = {}): Folder {
  const units = Object.entries(folder);
  return Object.fromEntries(
    units.filter(([, { kind, crashes, timer }]) => kind === "job" && crashes && !timer),
  );
}

/** Returns the time of a timer's latest elapse that any daemon has seen. */
function lastElapseOf({ cluster }: World, timer: string): number {
  const times = cluster.machines.map(({ node }) => node?.view.timers.get(timer)?.value.elapsedAt);
  return Math.max(...times.map((time) => time ?? 0));
}

export function watchFolders(world: World): void {
  const { clock } = world;
  const programs = new Set<Task>();
  const running = () =>
    [...programs]
      .filter(({ isAlive, host, env }) => isAlive && host.isOn && Number(env.SECONDS) > 1)
      .map(({ sandbox, env }) => `${sandbox.id} ${env.VERSION}`)
      .sort();
  /** The files and the servers with which each command began. */
  const began = new Map<Command, { folder: Folder; servers: string[] }>();
  /** The files of the last deployment that worked, while no later one has changed a part of them. */
  let lastGood: Folder | undefined;
  let hasFailed = false;

  async function expectServers(kind: string, expected: readonly string[]): Promise<void> {
    if (await clock.until(() => running().join() === expected.join(), GRACE_MS)) return;
    world.report(kind, `[${running()}] run, not [${expected}]`);
  }

  async function expectFirstStart(
    verb: string,
    folder: Folder,
    kept: string[] = [],
  ): Promise<void> {
    const servers = new Set([...serversOf(folder), ...kept]);
    await expectServers(`4/other servers run after ${verb}`, [...servers].sort());

    const units = (await world.query("list-unit-files")) ?? [];
    const [names, files] = [units.map(({ name }) => name), Object.keys(folderFiles(folder))];
    if (names.sort().join() !== files.sort().join()) {
      world.report(`4/other units exist after ${verb}`, `[${names}], not [${files}]`);
    }
    for (const [stem, { timer }] of Object.entries(folder)) {
      const isLaunched = units.some(
        ({ name, desired }) => name === `${stem}.timer` && desired === "launched",
      );
      if (isLaunched !== (timer === "enabled"))
        world.report(`4/a timer is wrong after ${verb}`, stem);
    }
  }

  async function checkDeploy(command: Command): Promise<void> {
    const { folder, servers } = began.get(command);
    const isBroken = startedIn(folder).some((stem) => folder[stem].crashes);
    if (command.succeeded && isBroken && world.folder === folder) {
      lastGood = undefined;
      // `start` waits for no health.
      if (command.verb === "deploy")
        world.report("4/deploy succeeded in a crash loop", command.output);
      return;
    }
    if (command.succeeded) {
      lastGood = folder;
      hasFailed = false;
      return expectFirstStart(command.verb, folder);
    }
    hasFailed = true;
    // The deployment of an interrupted command may still be in the queue.
    // One that has waited there reads the files again, which may have been edited meanwhile.
    const isUncertain = command.sawFault || command.wasInterrupted || world.folder !== folder;
    if (isUncertain) lastGood = undefined;
    else if (!isBroken) world.report("4/a deploy of working files failed", command.output);

    // The servers that the new files keep, or all if a removed one had to return.
    const wanted = startedIn(folder).map((stem) => unitNameOf(folder, stem));
    const hasRemoval = servers.some((server) => !(server.split(" ")[0] in folderFiles(folder)));
    if (isUncertain) return;
    if (hasRemoval) return expectServers("5/a failed deploy did not return", servers);
    const kept = servers
      .map((server) => server.split(" ")[0])
      .filter((unit) => wanted.includes(unit));
    const lost = () => kept.filter((unit) => !running().some((one) => one.startsWith(`${unit} `)));
    if (await clock.until(() => lost().length === 0, GRACE_MS)) return;
    world.report("5/a failed deploy stopped a server", `${lost()}: ${command.output}`);
  }

  async function checkRollback(command: Command): Promise<void> {
    const expected = hasFailed ? lastGood : undefined;
    lastGood = undefined;
    if (expected === undefined) return;

    // A rollback that has nothing to undo also keeps the servers that were started by hand.
    const isIdle = command.output.includes("already runs revision");
    const { servers } = began.get(command);
    const kept = servers.filter((server) => isIdle && hasServer(expected, server));
    if (command.succeeded) await expectFirstStart("a rollback", expected, kept);
    else world.report("5/a rollback after a failed deploy failed", command.output);
  }

  // A boot repeats no job. Only a timer may run one without a command.
  let rebooted: Folder | undefined;
  /** The last elapse of each timer that has had its run since the last command. */
  const servedElapses = new Map<string, number | undefined>();
  world.rebootChecks.push(async () => {
    const deployed = hasFailed ? failingJobsOf(world.folder) : lastGood;
    rebooted = world.isDeploying ? undefined : deployed;
    return undefined;
  });
  world.on("begin", () => {
    rebooted = undefined;
    servedElapses.clear();
  });
  world.on("program", ({ sandbox }: Task) => {
    const hasRun = [...programs].some((one) => one.sandbox.id === sandbox.id);
    const unit = rebooted?.[sandbox.id.replace(/\.service$/, "")];
    if (unit?.kind !== "job") return;

    // Each elapse is recorded by the leader, and allows one run.
    const timer = sandbox.id.replace(/service$/, "timer");
    const elapsedAt = unit.timer === "enabled" ? lastElapseOf(world, timer) : undefined;
    if (hasRun && elapsedAt === servedElapses.get(timer))
      world.report("3/a job ran again", sandbox.id);
    servedElapses.set(timer, elapsedAt);
  });

  world.on("program", (task: Task) => programs.add(task));
  world.on("begin", (command: Command) => {
    if (world.folder) began.set(command, { folder: world.folder, servers: running() });
  });
  world.checks.push(async (commands) => {
    for (const command of commands.filter((one) => began.has(one))) {
      const isFirstStart = command.verb === "start" && command.operands[0] === "./";
      if (command.verb === "deploy" || isFirstStart) await checkDeploy(command);
      if (command.verb === "compose rollback") await checkRollback(command);
    }
  });
}
