import { createReadStream } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { UpdateStatus } from "@flotilla/client";
import { requireSupported } from "@flotilla/deploy/internal/light";
import { OLDEST_RELEASE } from "@flotilla/internal";
import { writeRelease } from "@flotilla/update";
import { compareVersions } from "@flotilla/update/internal";
import type { Context } from "../../command-context.js";
import { chooseSource, releaseVersion, type SourceOptions } from "../../distribution/source.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { printable } from "../../output/printable.js";
import { type PolicyOptions, policyOf, STORED_FORMAT } from "./policy-options.js";
import { followUpdate, statusText } from "./progress.js";
import { trustedKey } from "./trusted-key.js";

/** The states of machines that have the release, are not selected, or get it when they return. */
const NOTHING_TO_DO: readonly string[] = ["done", "idle", "down"];

/** The options of `flotilla update apply`. */
export interface ApplyOptions extends PolicyOptions, SourceOptions {
  readonly signingKey?: string;
  readonly allowDowngrade: boolean;
  readonly block: boolean;
}

/** Signs and publishes this installation for each CPU, and rolls it out. It can be repeated. */
export async function apply(
  context: Context,
  options: ApplyOptions,
  environment: Environment,
): Promise<void> {
  const { api, output } = context;
  const policy = policyOf(options);
  const [before, machines] = await Promise.all([api.updates.status(), api.machines()]);
  // An archive may be the release that such a cluster has to pass through.
  if (!options.archive?.length) {
    requireSupported(machines, "update Flotilla");
    refuseOutdatedDownMachines(before);
  }
  const architectures = new Set(machines.flatMap(({ architecture }) => architecture ?? []));
  const sources = [...architectures].sort().map((architecture) => ({
    architecture,
    source: chooseSource(architecture.replace("amd64", "x64"), options),
  }));
  const version = await releaseVersion(options);
  const isInstalled = before.machines.every((machine) => machine.version === version);
  if (before.update === undefined && isInstalled) {
    return await output.show(before, () => upToDateText(before, version));
  }
  const published = before.releases.filter((release) => release.version === version);
  let privateKey: string | undefined;
  for (const { architecture, source } of sources) {
    if (published.some((release) => release.architecture === architecture)) continue;
    privateKey ??= await trustedKey(context, before, options.signingKey, environment);
    await output.say(`Publishing ${version} for ${architecture}: ${source.description}\n`);
    await publish(context, await source.load(), { version, architecture, privateKey });
  }
  const { update } = before;
  const isRunning = update?.phase === "running" && update.version === version && !update.isRollback;
  // Without a selector or a window, this command asks for all machines, now.
  const wanted = { ...update?.policy, selector: {}, windows: [], ...policy };
  if (isRunning && !isDeepStrictEqual(update.policy, wanted)) {
    throw new CliError(`the update to ${version} is already running with other options`, {
      code: "update-conflict",
      hint: "to change them, run flotilla update pause, and repeat this command",
    });
  }
  const status = isRunning
    ? before
    : await api.updates.start({ ...policy, version, allowDowngrade: options.allowDowngrade });
  // The update is started even so, because its policy also applies to machines that join or return.
  const isDone = status.machines.every(({ state }) => NOTHING_TO_DO.includes(state));
  const result = isDone && !isRunning ? upToDateText(status, version) : undefined;
  if (options.block) await followUpdate(context, status, result);
  else await output.show(status, () => result ?? statusText(status));
}

/** Such a machine could return to a cluster that no longer supports it. Call it after `requireSupported`. */
function refuseOutdatedDownMachines({ machines }: UpdateStatus): void {
  // An OS image has version numbers of its own. One that a running machine has is supported.
  const running = machines.filter(({ state }) => state !== "down").map(({ version }) => version);
  const names = machines
    .filter(({ version }) => version !== "" && !running.includes(version))
    .filter(({ version }) => compareVersions(version, OLDEST_RELEASE) < 0)
    .map(({ name }) => name);
  if (names.length === 0) return;

  const [verb, each] = names.length === 1 ? ["is", "it"] : ["are", "each"];
  const reason = `${names.join(", ")} ${verb} down, and last ran a release before ${OLDEST_RELEASE}`;
  throw new CliError(`cannot update Flotilla: ${reason}`, {
    code: "update-conflict",
    hint: `start ${each} and update it to ${OLDEST_RELEASE} first, or run flotilla machine remove ${names.join(" ")}`,
  });
}

function upToDateText({ machines }: UpdateStatus, version: string): string {
  const others = machines.filter((machine) => machine.version !== version);
  if (others.length === 0) return `Flotilla is up to date: all machines run ${version}.\n`;
  const lines = others.map(({ name, state, version: own }) => {
    const reason = state === "down" ? "is down" : "is not selected";
    return `${printable(`${name} ${reason}, and has ${own || "an unknown version"}.`)}\n`;
  });
  return `${lines.join("")}The other machines are up to date: they run ${version}.\n`;
}

async function publish(
  { api }: Context,
  archive: Buffer,
  release: { readonly version: string; readonly architecture: string; readonly privateKey: string },
): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-release-"));
  const [payload, output] = [join(directory, "archive"), join(directory, "release")];
  try {
    await writeFile(payload, archive);
    await writeRelease({ ...release, kind: "directory", format: STORED_FORMAT, payload, output });
    await api.updates.publish(createReadStream(output));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
