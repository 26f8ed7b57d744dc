import { lstat } from "node:fs/promises";
import { basename, resolve } from "node:path";
import { packPath } from "@flotilla/image/build/context";
import { unpackPath } from "@flotilla/image/internal/build-context";
import { messageOf } from "@flotilla/internal";
import { chunksOf, freeingChunks, isWindowsPath, withSlashes } from "@flotilla/internal/node";
import { CliError } from "../errors.js";
import { printable } from "../output/printable.js";
import { TransferProgress } from "../output/transfer-progress.js";
import { standardInput, writeStandard } from "../standard-streams.js";
import { type ChoiceOptions, type Container, chooseContainers, machineOf } from "./containers.js";
import type { Invocation } from "./invocation.js";

/** Options of `flotilla compose cp`. */
export interface CpOptions extends ChoiceOptions {
  readonly archive?: boolean;
  readonly followLink?: boolean;
}

/** `flotilla compose cp`. With `choose`, the names are not those of services. */
export async function cp(
  invocation: Invocation,
  [source = "", destination = ""]: readonly string[],
  options: CpOptions,
  choose: typeof chooseContainers = chooseContainers,
): Promise<void> {
  const [from, to] = [splitService(source), splitService(destination)];
  const service = from.service ?? to.service;
  if (service === undefined || (from.service && to.service) || !from.path || !to.path) {
    const kind = choose === chooseContainers ? "SERVICE" : "CONTAINER";
    throw new CliError(`exactly one of source and destination must be ${kind}:PATH`, {
      hint: "write a local path that contains a colon as ./PATH",
      exitCode: 2,
    });
  }
  const containers = await choose(invocation, service, options);
  if (from.service === undefined && source === "-" && containers.length > 1) {
    const hint = "choose one with --index or --machine";
    throw new CliError("cannot copy standard input to several containers", { hint, exitCode: 2 });
  }
  for (const container of from.service === undefined ? containers : [containers[0]]) {
    const copy = from.service === undefined ? copyIn : copyOut;
    const named = ({ service, path }: typeof from): string =>
      service === undefined ? path : `${container.name}:${path}`;
    const what = `${named(from)} to ${named(to)}`;
    await copy(invocation, container, from.path, to.path, options).catch((error: unknown) => {
      const { hint, code } = error as { hint?: string; code?: string };
      const reason = code === "ECONNRESET" ? "the archive is incomplete" : messageOf(error);
      throw new CliError(printable(`cannot copy ${what}: ${reason}`), {
        hint: code === "ECONNRESET" ? "a file may have shrunk; stop the service and repeat" : hint,
        cause: error,
      });
    });
    invocation.context.note(printable(`Copied ${what}`));
  }
}

/** As in Docker, a path that starts with `/` or `.` is local even if it has a colon. */
function splitService(text: string): { readonly service?: string; readonly path: string } {
  const [, service, path = ""] = /^([^./:][^:]*):(.*)$/s.exec(text) ?? [];
  return service === undefined || isWindowsPath(text) ? { path: text } : { service, path };
}

async function copyOut(
  { context: { api } }: Invocation,
  container: Container,
  path: string,
  to: string,
  { followLink: follow = false, archive: keepsOwners = false }: CpOptions,
): Promise<void> {
  const query = { path, follow, ...machineOf(container) };
  const response = await api.containers.copyFrom(container.unit.name, query);
  using _ = { [Symbol.dispose]: () => void response.destroy() };
  const archive = chunksOf(response);
  if (to === "-") {
    for await (const chunk of archive) await writeStandard("stdout", chunk);
    return;
  }
  using progress = new TransferProgress(process.stderr);
  const counted = progress.count("copying", freeingChunks(archive)) as AsyncIterable<Buffer>;
  await unpackPath(counted, to, { owners: keepsOwners && process.getuid?.() === 0 });
}

async function copyIn(
  { context: { api } }: Invocation,
  container: Container,
  from: string,
  path: string,
  { followLink: follow = false }: CpOptions,
): Promise<void> {
  const isArchive = from === "-";
  if (!isArchive) await lstat(from);
  const name = /(^|\/)\.\/?$/.test(withSlashes(from)) ? "." : basename(resolve(from)) || ".";
  const archive = isArchive ? standardInput() : packPath(from, { name, follow });
  using progress = new TransferProgress(process.stderr);
  const query = { path, rename: !isArchive, ...machineOf(container) };
  await api.containers.copyTo(container.unit.name, progress.count("copying", archive), query);
}
