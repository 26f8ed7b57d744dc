// The plan's rows for the guard: what it installs, what it cannot stop, and the jobs that are affected.
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { originalOf, readWrapper, wrapperPaths } from "@flotilla/internal/docker-guard";
import { nameOf, projectOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import type { MovedProject } from "../journal/records.js";
import { hostJobRows } from "../plan/host-jobs/index.js";
import { isOneOff } from "../plan/inventory.js";
import type { SavedNetwork } from "../plan/networks.js";
import { note, type Row, someOf } from "../plan/rows.js";
import type { Session } from "../session.js";
import { findBrokenMounts } from "./mounts.js";
import { escapesBlocks } from "./old-containers.js";
import { wrappablePaths } from "./projects.js";
import { dockerUsers } from "./users.js";

const SUBJECT = "this server";

/** Describes the guard of these projects and their networks. `all` has Docker's containers. */
export async function guardRows(
  session: Session,
  projects: readonly MovedProject[],
  networks: readonly SavedNetwork[],
  all: readonly DockerContainer[],
): Promise<Row[]> {
  const dockerRoot = session.info.DockerRootDir;
  const wrappable = await wrappablePaths(session);
  const rows: Row[] = [];
  for (const path of wrapperPaths()) {
    if (!wrappable.includes(path)) rows.push(unwrappedRow(`the move cannot write ${path}`));
    else if (dockerRoot.startsWith("/var/snap/") && path.includes("/cli-plugins/")) {
      const text = `${path} is written, but serves only a docker command outside the snap`;
      rows.push({ action: "guard", subject: SUBJECT, text });
      rows.push(unwrappedRow(`Docker's snap cannot see ${path}`));
    } else rows.push(await wrapperRow(path));
  }

  if (wrappable.length > 0) rows.push(...(await accessRows(session)));
  // The plan of a move has refused these. That of a repair cannot.
  for (const { text, hint } of await findBrokenMounts(wrappable, all))
    rows.push(note(SUBJECT, text, hint));

  const names = networks.map(({ network }) => network.Name);
  if (names.length > 0) {
    const text = `Docker gets empty networks named ${someOf(names)}, on which no container can start`;
    rows.push({ action: "guard", subject: SUBJECT, text });
  }

  const blocked = [...session.journal.state.networks, ...networks];
  for (const { name } of projects) {
    const own = all.filter((container) => projectOf(container) === name && !isOneOff(container));
    const exposed = own.filter((container) => escapesBlocks(container, blocked)).map(nameOf);
    if (exposed.length === 0) continue;
    const text = `no moved network blocks ${someOf(exposed)}, so docker run or another Compose, as in a container, can create a second one`;
    rows.push(note(name, text, "flotilla doctor reports a second container"));
  }

  return [...rows, ...(await hostJobRows({ projects, containers: all, dockerRoot }))];
}

async function wrapperRow(path: string): Promise<Row> {
  const isTaken = existsSync(path) && (await readWrapper(path)) === undefined;
  const kept = isTaken ? `; the present program is kept as ${originalOf(path)}` : "";
  const commands = basename(path) === "docker" ? "commands" : "Compose commands";
  const text = `${path} will send ${commands} for moved projects to Flotilla${kept}`;
  return { action: "guard", subject: SUBJECT, text };
}

async function accessRows({ api, docker }: Session): Promise<Row[]> {
  const users = await dockerUsers(docker.socket);
  if (users === undefined) return [];
  const text = `the guard serves root and ${users}, who may use Docker`;
  const rows: Row[] = [{ action: "guard", subject: SUBJECT, text }];
  if ((await api.machines()).length > 1) {
    const limit = `the cluster has other machines, so those users need a context of their own to create or remove containers, as with docker compose up`;
    const hint =
      "run flotilla context create USER --role deploy, and as that user, the command that it prints";
    rows.push(note(SUBJECT, limit, hint));
  }
  return rows;
}

function unwrappedRow(reason: string): Row {
  const text = `${reason}, so its commands will not reach Flotilla`;
  return note(
    SUBJECT,
    text,
    "flotilla docker link DIRECTORY writes programs for your scripts' PATH",
  );
}
