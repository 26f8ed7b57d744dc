// The course of both directions: continue an interrupted switch, or else plan, confirm and run a move.
import { consequence, harmless } from "@flotilla/client/internal";
import { migrateDirectory, requireSupported } from "@flotilla/deploy/internal/light";
import { CliError } from "../errors.js";
import { onInterrupt } from "../local-process/on-interrupt.js";
import type { Invocation } from "../projects/invocation.js";
import { projectOfUnit } from "./cluster/projects.js";
import { noRoomError } from "./data/index.js";
import { hintFor } from "./docker/compose-command.js";
import { movedProjects, planArrival } from "./from-docker/plan.js";
import { isSuperseded, resumeArrival, runArrival, undoArrival } from "./from-docker/run.js";
import { planRepair, runRepair } from "./guard/repair.js";
import { lockDirectory } from "./journal/lock.js";
import { isSwitching, type Move } from "./journal/records.js";
import { type Plan, type Row, refusedIn } from "./plan/rows.js";
import { openSession, type Session } from "./session.js";
import type { Direction } from "./sides.js";
import { planDeparture } from "./to-docker/plan.js";
import { planRelease, runRelease } from "./to-docker/release.js";
import { resumeDeparture, runDeparture } from "./to-docker/run.js";
import { parseSiteUrl, recordUrls } from "./verify/index.js";

/** A move that the user has asked for, and the two points at which it involves the user. */
export interface MoveRequest {
  readonly direction: Direction;
  /** The projects to move. None means all that can. */
  readonly names: readonly string[];
  /** The projects that stay in Docker. */
  readonly except?: readonly string[];
  /** The projects are down, and Docker gets them back without their data. */
  readonly release?: boolean;
  /** Sites whose status the move must keep. */
  readonly urls?: readonly string[];
  readonly dryRun: boolean;
  readonly showPlan: (rows: readonly Row[]) => Promise<void>;
  /** Called before the first change. Throws to refuse it. */
  readonly requireConsent: () => Promise<void>;
}

/** One direction's way to plan and to move. */
interface Way<P extends Plan> {
  readonly plan: (session: Session, names: readonly string[]) => Promise<P>;
  readonly run: (session: Session, plan: P) => Promise<void>;
}

/** The projects that have moved, or would in a dry run, and the plan. A resumed move has no rows. */
export interface MoveResult {
  readonly projects: readonly string[];
  readonly rows: readonly Row[];
}

/** Moves Compose projects from this server's Docker to the cluster, or back. */
export async function moveProjects(
  invocation: Invocation,
  request: MoveRequest,
): Promise<MoveResult> {
  const { direction, dryRun } = request;
  const urls = (request.urls ?? []).map(parseSiteUrl);
  if (process.getuid?.() !== 0) {
    throw new CliError("cannot move projects: only root can copy their data", {
      hint: "run the command with sudo on Docker's server",
    });
  }
  await using _lock = dryRun
    ? undefined
    : await lockDirectory(migrateDirectory(invocation.environment));
  const session = await openSession(invocation, urls);
  using _interruption = onInterrupt(() => {
    const { move } = session.journal.state;
    if (move && isSwitching(move))
      invocation.context.note("Interrupted. Services may be down until you run the command again.");
  });

  const unfinished = await unfinishedSwitch(session, dryRun);
  if (unfinished) return await resume(session, unfinished, request);
  if (request.release) return await releaseProjects(session, request);
  if (direction === "from-docker") await repairGuard(session, request);
  return direction === "from-docker"
    ? await planAndRun(session, request, {
        plan: (one, names) => planArrival(one, names, request.except),
        run: runArrival,
      })
    : await planAndRun(session, request, { plan: planDeparture, run: runDeparture });
}

/** Gives the projects that have moved earlier the guard, if they lack a part of it. */
async function repairGuard(
  session: Session,
  { dryRun, showPlan, requireConsent }: MoveRequest,
): Promise<void> {
  if (session.journal.state.projects.length === 0) return;
  const moved = await movedProjects(session, await session.docker.containers());
  const repair = await planRepair(session, moved);
  if (repair === undefined) return;
  await showPlan(repair.rows);
  if (dryRun) return;
  await requireConsent();
  await runRepair(session, repair);
}

async function releaseProjects(
  session: Session,
  { names, dryRun, showPlan, requireConsent }: MoveRequest,
): Promise<MoveResult> {
  const release = await planRelease(session, names);
  const rows = withHintsFor(session, release.rows);
  await showPlan(rows);
  if (!dryRun) {
    await requireConsent();
    await runRelease(session, release);
  }
  return { projects: release.leaving.map(({ name }) => name), rows };
}

/** Gives the hints the name of this server's Compose. */
function withHintsFor({ compose }: Session, rows: readonly Row[]): Row[] {
  return rows.map((row) => ({ ...row, hint: row.hint && hintFor(compose, row.hint) }));
}

async function planAndRun<P extends Plan>(
  session: Session,
  { names, dryRun, showPlan, requireConsent }: MoveRequest,
  way: Way<P>,
): Promise<MoveResult> {
  const { context, journal, say } = session;
  await requireUp(session);
  const planned = await way.plan(session, names);
  const rows = withHintsFor(session, planned.rows);
  const plan = { ...planned, rows };
  if (plan.rows.length > 0) await showPlan(plan.rows);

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
  // A mistake must not show only after the copies.
  await recordUrls(session.urls);
  if (dryRun) return plan;

  const staying = refused.map((name) =>
    consequence("project-stays", name, `${name} would not move, as the plan explains`),
  );
  await context.consent.require(staying);
  await requireConsent();
  await journal.reserveSpace();
  await way.run(session, plan);
  return plan;
}

/** Returns the switch that an earlier command has left. A move that stopped nothing is planned again. */
async function unfinishedSwitch(session: Session, dryRun: boolean): Promise<Move | undefined> {
  const { move } = session.journal.state;
  if (move === undefined || !isSwitching(move)) return undefined;
  if (move.direction === "to-docker" || !(await isSuperseded(session, move))) return move;

  session.context.warn(
    harmless(
      "warning: the last move was not verified, and its projects have changed since; it counts as done",
    ),
  );
  if (!dryRun) await session.journal.endMove();
  return undefined;
}

async function resume(
  session: Session,
  move: Move,
  { direction, names, except = [], release, dryRun, requireConsent }: MoveRequest,
): Promise<MoveResult> {
  const projects = move.projects.map(({ name }) => name);
  const state = `migrate ${move.direction} of ${projects.join(", ")} was interrupted at the step ${move.step}`;
  const isOpposed =
    direction === "from-docker" && move.direction === "to-docker" && !move.undoes?.failure;
  const isOfOthers = names.length > 0 && !names.some((name) => projects.includes(name));
  const isExcepted = except.some((name) => projects.includes(name));
  if (isOpposed || isOfOthers || isExcepted || release)
    throw new CliError(state, { hint: `first finish it with flotilla migrate ${move.direction}` });

  const turnsAround = direction === "to-docker" && move.direction === "from-docker";
  session.say(`The last ${state}. This command ${turnsAround ? "undoes" : "continues"} it.`);
  if (dryRun) return { projects, rows: [] };

  await noteDeployments(session, move);
  if (move.direction === "to-docker") await resumeDeparture(session, move);
  else if (!turnsAround) await resumeArrival(session, move);
  else {
    await requireConsent();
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

async function requireUp({ api, machine }: Session): Promise<void> {
  const machines = await api.machines();
  requireSupported(machines, "move projects");
  if (machines.some(({ id }) => id === machine)) return;
  throw new CliError("cannot move projects: this machine is down", {
    hint: "flotilla machine ls shows the machines",
  });
}
