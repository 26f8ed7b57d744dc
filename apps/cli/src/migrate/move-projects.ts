// The course of both commands: continue an interrupted switch, or else plan, confirm and run a move.
import { VOLUME_IMPORT_CAPABILITY } from "@flotilla/client";
import { CliError } from "../errors.js";
import { onInterrupt } from "../local-process/on-interrupt.js";
import { confirm } from "../projects/confirm.js";
import type { Invocation } from "../projects/invocation.js";
import { migrateDirectory } from "../projects/remembered.js";
import { keepsSources } from "../projects/source/recorded.js";
import { projectOfUnit } from "./cluster/projects.js";
import { noRoomError } from "./data/index.js";
import { planArrival } from "./from-docker/plan.js";
import { isSuperseded, resumeArrival, runArrival, undoArrival } from "./from-docker/run.js";
import { lockDirectory } from "./journal/lock.js";
import { isSwitching, type Move } from "./journal/records.js";
import { type Plan, type Row, refusedIn, rowsText } from "./plan/rows.js";
import { openSession, type Session } from "./session.js";
import type { Direction } from "./sides.js";
import { planDeparture } from "./to-docker/plan.js";
import { resumeDeparture, runDeparture } from "./to-docker/run.js";

/** Options of both commands. */
export interface MigrateOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** One direction's way to plan and to move. */
interface Way<P extends Plan> {
  readonly direction: Direction;
  readonly plan: (session: Session, names: readonly string[]) => Promise<P>;
  readonly run: (session: Session, plan: P) => Promise<void>;
}

interface Result {
  readonly projects: readonly string[];
  readonly rows: readonly Row[];
}

/** `flotilla migrate from-docker`. */
export function fromDocker(
  invocation: Invocation,
  names: readonly string[],
  options: MigrateOptions,
): Promise<void> {
  return migrate(invocation, names, options, {
    direction: "from-docker",
    plan: planArrival,
    run: runArrival,
  });
}

/** `flotilla migrate to-docker`. */
export function toDocker(
  invocation: Invocation,
  names: readonly string[],
  options: MigrateOptions,
): Promise<void> {
  return migrate(invocation, names, options, {
    direction: "to-docker",
    plan: planDeparture,
    run: runDeparture,
  });
}

async function migrate<P extends Plan>(
  invocation: Invocation,
  names: readonly string[],
  options: MigrateOptions,
  way: Way<P>,
): Promise<void> {
  const { direction } = way;
  const { dryRun = false } = options;
  if (process.getuid?.() !== 0) {
    throw new CliError("cannot move projects: only root can copy their data", {
      hint: "run the command with sudo on Docker's server",
    });
  }
  await using _lock = dryRun
    ? undefined
    : await lockDirectory(migrateDirectory(invocation.environment));
  const session = await openSession(invocation);
  using _interruption = onInterrupt(() => {
    const { move } = session.journal.state;
    if (move && isSwitching(move))
      invocation.context.warn("Interrupted. Services may be down until you run the command again.");
  });

  const unfinished = await unfinishedSwitch(session, dryRun);
  const { projects, rows } = unfinished
    ? await resume(session, unfinished, direction, names, options)
    : await planAndRun(session, names, options, way);

  // The terminal may be gone by now.
  const text = dryRun ? "Dry run: nothing was changed.\n" : "";
  await session.context.output
    .show({ direction, dryRun, projects, rows }, () => text)
    .catch(() => undefined);
}

async function planAndRun<P extends Plan>(
  session: Session,
  names: readonly string[],
  options: MigrateOptions,
  way: Way<P>,
): Promise<Result> {
  const { context, journal, say } = session;
  await requireCapable(session);
  const plan = await way.plan(session, names);
  if (plan.rows.length > 0) await context.output.say(`Plan:\n${rowsText(plan.rows)}`);

  const refused = [...refusedIn(plan.rows)];
  if (refused.length > 0 && (names.length > 0 || plan.projects.length === 0)) {
    const reasons = plan.rows
      .filter(({ action }) => action === "refuse")
      .map(({ subject, text }) => `${subject}: ${text}`);
    throw new CliError(`cannot move ${refused.join(", ")}; nothing was changed`, {
      details: context.output.isData ? reasons : [],
    });
  }
  if (plan.projects.length === 0) {
    say("There is nothing to move.");
    return plan;
  }
  if (!plan.space.fits) throw noRoomError(plan.space);
  if (options.dryRun) return plan;

  await requireConsent(options);
  await journal.reserveSpace();
  await way.run(session, plan);
  if (refused.length > 0)
    context.warn(`warning: the plan has refused ${refused.join(", ")}, which did not move`);
  return plan;
}

/** Returns the switch that an earlier command has left. A move that stopped nothing is planned again. */
async function unfinishedSwitch(session: Session, dryRun: boolean): Promise<Move | undefined> {
  const { move } = session.journal.state;
  if (move === undefined || !isSwitching(move)) return undefined;
  if (move.direction === "to-docker" || !(await isSuperseded(session, move))) return move;

  session.context.warn(
    "warning: the last move was not verified, and its projects have changed since; it counts as done",
  );
  if (!dryRun) await session.journal.endMove();
  return undefined;
}

async function resume(
  session: Session,
  move: Move,
  direction: Direction,
  names: readonly string[],
  options: MigrateOptions,
): Promise<Result> {
  const projects = move.projects.map(({ name }) => name);
  const state = `migrate ${move.direction} of ${projects.join(", ")} was interrupted at the step ${move.step}`;
  const isOpposed =
    direction === "from-docker" && move.direction === "to-docker" && !move.undoes?.failure;
  const isOfOthers = names.length > 0 && !names.some((name) => projects.includes(name));
  if (isOpposed || isOfOthers)
    throw new CliError(state, { hint: `first finish it with flotilla migrate ${move.direction}` });

  const turnsAround = direction === "to-docker" && move.direction === "from-docker";
  session.say(`The last ${state}. This command ${turnsAround ? "undoes" : "continues"} it.`);
  if (options.dryRun) return { projects, rows: [] };

  await noteDeployments(session, move);
  if (move.direction === "to-docker") await resumeDeparture(session, move);
  else if (!turnsAround) await resumeArrival(session, move);
  else {
    await requireConsent(options);
    await undoArrival(session, move);
  }
  return { projects, rows: [] };
}

/** The user may have deployed a project while the switch was interrupted. The move must then stop it. */
async function noteDeployments({ api }: Session, move: Move): Promise<void> {
  const arrival = move.direction === "from-docker" ? move : move.undoes;
  if (arrival === undefined || arrival.hasCreated) return;
  const deployed = (await api.units()).map(projectOfUnit);
  arrival.hasCreated = move.projects.some(({ name }) => deployed.includes(name));
}

async function requireConsent({ yes }: MigrateOptions): Promise<void> {
  if (yes || (await confirm())) return;
  throw new CliError("the move was not confirmed; nothing was changed", {
    hint: "answer y, or add --yes",
  });
}

async function requireCapable({ api, machine }: Session): Promise<void> {
  const machines = await api.machines();
  const own = machines.find(({ id }) => id === machine);
  if (keepsSources(machines) && own?.capabilities?.includes(VOLUME_IMPORT_CAPABILITY)) return;
  throw new CliError(
    "cannot move projects: this machine is down, or it or a manager runs an older release",
    {
      hint: "flotilla machine ls shows the machines, and flotilla update apply updates them",
    },
  );
}
