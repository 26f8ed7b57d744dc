import { randomBytes } from "node:crypto";
import { findNetwork } from "@flotilla/client/internal/docker";
import { readSnapshot } from "@flotilla/deploy/internal/light";
import { unitPrefix } from "@flotilla/internal/compose";
import type { Context } from "../../command-context.js";
import { checkName, containersIn, getContainer, isExpired } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { credentialsFor } from "../../images/credentials.js";
import { transfer } from "../../images/manage.js";
import { cleanUp, removeVolumes } from "../../one-off/clean-up.js";
import { withRunExitCode } from "../../one-off/exit-code.js";
import { runOneOff } from "../../one-off/one-off.js";
import { printable } from "../../output/printable.js";
import { toCliError } from "../../output/printable-errors.js";
import { lifecycleOf } from "../../projects/cluster-lifecycle.js";
import { ClusterPoller } from "../../projects/cluster-poller.js";
import type { Invocation } from "../../projects/invocation.js";
import { withComposeErrors } from "../../projects/load-project.js";
import { muted } from "../../projects/muted.js";
import { variablesOf } from "./exec.js";
import { findImage } from "./images.js";
import { removeOneOffs } from "./lifecycle.js";
import { listNetworks } from "./networks.js";
import { ownProject } from "./own-project.js";
import { mountsOf, planRunMounts } from "./run-mounts.js";
import { type RunOptions, runUnit } from "./run-unit.js";
import type { Verb } from "./verb.js";
import { volumesFrom } from "./volumes-from.js";

/** How long a machine may take to load a new container. */
const LOAD_MS = 60_000;

/** `flotilla docker run` and `create`. */
export const run: Verb<RunOptions> = async (invocation, [reference = "", ...command], options) => {
  const { context, environment } = invocation;
  const starts = invocation.command.name() === "run";
  const isAttached = starts && !options.detach;
  const copied: string[] = [];
  try {
    const mounts = mountsOf(options);
    const variables = await variablesOf(options, environment);
    const [project] = await Promise.all([ownProject(context), checkNames(context, options)]);
    const prefix = project ? `${project}_` : "";
    const networks = (await networkNames(context, options)).map((one) =>
      one.replace(/^bridge$/, `${prefix}default`),
    );
    const image = await provideImage(invocation, reference, options);
    const copies = isAttached && options.rm ? { prefix, names: copied } : undefined;
    const inherited = await volumesFrom(context, options.volumesFrom ?? [], copies);
    const plan = await planRunMounts(context, mounts, inherited, { isAttached, project });
    // With a unit of its own, a container gets neither the log nor the files of an earlier one.
    const stem = `${project ? unitPrefix(project) : ""}run-${randomBytes(6).toString("hex")}`;
    const spec = { stem, image, command, options, isAttached, variables, networks, plan };
    const content = await withComposeErrors(() => runUnit(context, spec));
    if (!isAttached) {
      const unit = `${stem}.service`;
      await context.api.put(unit, { content, desired: "loaded" });
      return await awaitDetached(context, unit, starts);
    }
    const credentials = await credentialsFor([image], environment, context);
    const body = { image, credentials, content, name: stem, remove: options.rm === true };
    await runOneOff(context, body, { ...options, copies: plan.copies });
  } catch (error) {
    const failure = withRunExitCode(toCliError(error));
    if (!(failure instanceof CliError)) throw failure;
    // The user has not written the unit's file, so a place in it means nothing.
    const details = failure.details.map((line) => line.replace(/^\S+\.container:\d+: \w+=: /, ""));
    const message = failure.message.replace(/^\S*run-\w{12}\.service/, "the container");
    throw Object.assign(failure, { message, details });
  } finally {
    await cleanUp(context, removeVolumes(context.api, copied, { force: true }));
  }
};

/** Removes the containers with `--rm` that have exited, and checks the names in the options. */
async function checkNames(context: Context, options: RunOptions): Promise<void> {
  const { name, link = [] } = options;
  const all = containersIn(await readSnapshot(context.api));
  await removeOneOffs(context, all.filter(isExpired), true);
  for (const one of [name ?? [], ...link.map((text) => text.split(":"))].flat())
    checkName("container", one);
  for (const one of link) getContainer(all, one.replace(/:.*/, ""));
}

/** Returns the names of the networks that `--network` gives by name or ID. */
async function networkNames({ api }: Context, options: RunOptions): Promise<string[]> {
  if (options.network === undefined) return ["bridge"];
  const all = await listNetworks(api);
  return options.network.map((given) => {
    const network = findNetwork(all, given);
    if (network !== undefined) return network.name;
    const hint = "flotilla docker network ls lists the networks";
    throw new CliError(printable(`network ${given} not found`), { hint });
  });
}

/** Pulls the image as `--pull` says. Returns a name that a unit can use, which an ID is not. */
async function provideImage(
  invocation: Invocation,
  name: string,
  options: RunOptions,
): Promise<string> {
  const { context, environment } = invocation;
  const known = options.pull === "always" ? undefined : await findImage(context.api, name);
  if (!known && options.pull === "never") throw new CliError(printable(`No such image: ${name}`));
  if (!known) await transfer(muted(context), environment, "pull", name, options);
  const isId = known?.digest.includes(name) && /^(sha256:)?[0-9a-f]+$/.test(name);
  return known && isId ? (known.tags[0] ?? `localhost/untagged@${known.digest}`) : name;
}

async function awaitDetached(context: Context, unit: string, starts: boolean): Promise<void> {
  const { api, output } = context;
  using poller = new ClusterPoller(api);
  for (const deadline = performance.now() + LOAD_MS; ;) {
    const container = containersIn(await poller.next()).find((one) => one.unit.name === unit);
    if (container?.state !== undefined) {
      await output.write(`${container.id}\n`);
      return starts ? lifecycleOf(context).launch([container]) : undefined;
    }
    const reason = container?.unit.unplaced;
    if (reason === undefined && performance.now() < deadline) continue;
    await api.destroy(unit);
    throw new CliError(`no machine can run the container: ${reason ?? "none has loaded it"}`);
  }
}
