// Decides whether a line of a script cannot work after a move. The guard serves all others.
import { dirname, resolve } from "node:path";
import { type DockerData, readsOldData } from "@flotilla/internal/host-jobs";

/** What moves, and what stays in Docker. */
export interface Moving extends DockerData {
  readonly movedContainers: readonly string[];
  readonly movedNetworks: readonly string[];
  readonly stayingContainers: readonly string[];
  readonly stayingProjects: readonly string[];
  /** The folders that have only projects that stay. */
  readonly stayingFolders: readonly string[];
}

/** The circumstances in which a line runs. */
export interface Caller {
  /** Its working directory, as the script has last written it. */
  readonly folder: string | undefined;
  /** The path of `flotilla`. A hint gives it in full, because cron's PATH lacks /usr/local/bin. */
  readonly flotilla: string;
}

/** The text follows the place of a line. */
export interface Effect {
  readonly text: string;
  readonly hint: string;
}

/** Docker's command or a variable for it, and its own options. */
export const DOCKER: string = String.raw`(?<!flotilla +)(?:(?<![\w.-])docker|\$\{?DOCKER\w*\}?)"?(?: +-\S+)*`;
const COMPOSE = new RegExp(`${DOCKER}(?: +|-)compose(?![\\w.-])(.*)`);
const LACKING_VERB = new RegExp(
  `${DOCKER} +(?:container +)?(attach|commit|diff|export|pause|unpause|wait)\\b`,
);
const HELPER = new RegExp(`${DOCKER} +(?:container +)?(?:run|create) (.*)`);
const NAMED_VOLUME =
  /(?:(?:-v|--volume)[ =]+["']?(\w[\w.-]*):|\b(?:src|source)=(\w[\w.-]*)[,"' ])/g;
const FORCED_REMOVAL = new RegExp(`${DOCKER} +(?:container +)?rm\\b[^;&|]* (?:-v?fv?|--force)\\b`);
const PRUNE = new RegExp(`${DOCKER} +(?:system|container|volume) +prune\\b`);

const BACKUP_HINT =
  "turn on backups with flotilla backup configure, or use docker run -v VOLUME:/data";
const PAUSE_HINT = "use stop and start";

/** Returns the effects of a move on a line, which has no comment. */
export function effectsOf(line: string, moving: Moving, caller: Caller): Effect[] {
  const effects: Effect[] = [];

  const composeArguments = COMPOSE.exec(line)?.[1];
  if (composeArguments !== undefined && !isForStaying(composeArguments, moving, caller))
    effects.push(...composeEffects(composeArguments, caller));

  const verb = LACKING_VERB.exec(line)?.[1];
  if (verb !== undefined && mayMeanMoved(line, moving)) {
    const text = `calls docker ${verb}, which fails for a moved container`;
    const hint = verb.endsWith("pause") ? PAUSE_HINT : "its error names the replacement";
    effects.push({ text, hint });
  }

  const helperArguments = HELPER.exec(line)?.[1];
  if (helperArguments !== undefined) effects.push(...helperEffects(helperArguments, moving));

  if (FORCED_REMOVAL.test(line) && namesAny(line, moving.movedContainers)) {
    const text = "calls docker rm --force, which is refused for a moved container";
    effects.push({ text, hint: "use docker stop, or docker compose down" });
  }

  if (readsOldData(line, moving)) {
    const text = "reads Docker's volume directory, which will keep the data from before the move";
    effects.push({ text, hint: BACKUP_HINT });
  }

  if (PRUNE.test(line)) {
    const text = "prunes Docker, which deletes the old containers and the files in their layers";
    effects.push({ text, hint: "copy such files first; to-docker creates new containers" });
  }
  return effects;
}

/** A line that names neither side, as one with a variable does, may mean a moved container. */
function mayMeanMoved(line: string, { movedContainers, stayingContainers }: Moving): boolean {
  return namesAny(line, movedContainers) || !namesAny(line, stayingContainers);
}

function namesAny(line: string, names: readonly string[]): boolean {
  return line.split(/[^\w.-]+/).some((word) => names.includes(word));
}

/** `rest` has the arguments of `docker run` or `docker create`. */
function helperEffects(rest: string, moving: Moving): Effect[] {
  const effects: Effect[] = [];
  const shared = /--net(?:work)?[ =]+["']?container:(\S+)/.exec(rest)?.[1];
  if (shared !== undefined && mayMeanMoved(shared, moving)) {
    const text = "joins a container's network namespace, which fails for a moved container";
    effects.push({ text, hint: "use docker exec, or --network with the project's network" });
  }

  const volumes = [...rest.matchAll(NAMED_VOLUME)].map(([, short, long]) => short ?? long ?? "");
  const foreign = volumes.find((name) => !moving.movedVolumes.includes(name));
  const movedNames = [...moving.movedVolumes, ...moving.movedContainers, ...moving.movedNetworks];
  if (foreign !== undefined && namesAny(rest, movedNames)) {
    const text = `gives a moved project's helper container Docker's volume ${foreign}, which is refused`;
    effects.push({ text, hint: `mount a folder instead of ${foreign}` });
  }
  return effects;
}

/** Tells whether a line's only Compose command is surely for a project that stays in Docker. */
function isForStaying(rest: string, moving: Moving, { folder }: Caller): boolean {
  if (COMPOSE.test(rest)) return false;
  // The same letters mean other options after the verb.
  const options = /^(?: +-\S+(?: +[^-\s]\S*)?)*/.exec(rest.replaceAll(/["']/g, ""))?.[0] ?? "";
  const name = / (?:-p|--project-name)[ =]+(\S+)/.exec(options)?.[1];
  if (name !== undefined) return moving.stayingProjects.includes(name);

  const file = / (?:-f|--file)[ =]+(\S+)/.exec(options)?.[1];
  const given = / --project-directory[ =]+(\S+)/.exec(options)?.[1] ?? dirname(file ?? ".");
  return moving.stayingFolders.includes(resolve("/unknown", folder ?? ".", given));
}

function composeEffects(rest: string, { flotilla }: Caller): Effect[] {
  const effects: Effect[] = [];
  if (/ down\b[^;&|]* (?:-v|--volumes|--rmi)\b/.test(rest)) {
    const text = "deletes volumes or images with Compose, which is refused for a moved project";
    effects.push({
      text,
      hint: `use ${flotilla} compose down, if it should delete them in Flotilla`,
    });
  }
  if (/ (?:un)?pause\b/.test(rest)) {
    const text = "pauses containers with Compose, which fails for a moved project";
    effects.push({ text, hint: PAUSE_HINT });
  }
  return effects;
}
