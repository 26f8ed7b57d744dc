import { randomBytes } from "node:crypto";
import { posix } from "node:path";
import { harmless } from "@flotilla/client/internal";
import { dockerContainers } from "@flotilla/client/internal/docker";
import type { Mount, Project } from "@flotilla/compose";
import type { BindPlan } from "@flotilla/compose/convert";
import { bindMountsOf } from "@flotilla/compose/internal";
import type { ImageOptions } from "@flotilla/deploy/internal";
import { CliError } from "../../errors.js";
import { credentialsFor } from "../../images/credentials.js";
import { refuseReturned } from "../../migrate/guard/returned.js";
import { runOneOff } from "../../one-off/one-off.js";
import {
  type MountPlan,
  parseRunMount,
  planMounts,
  type RunMount,
  writesToCopies,
} from "../../one-off/run-mounts.js";
import { printable } from "../../output/printable.js";
import { lifecycleOf } from "../../projects/cluster-lifecycle.js";
import { containersOf, readTargets } from "../../projects/containers.js";
import { type Invocation, loadWithSelection } from "../../projects/invocation.js";
import { ownMachine } from "../../projects/own-machine.js";
import { type Overrides, withOneOff } from "./one-off-service.js";
import {
  asCopy,
  innerMounts,
  type WritableUpload,
  writableUploads,
  writesNotReturned,
} from "./one-off-uploads.js";
import { type ProvidedService, provideService } from "./provide.js";
import { up } from "./up/index.js";

/** Options of `flotilla compose run`. */
export interface RunInServiceOptions extends Overrides, ImageOptions {
  readonly rm?: boolean;
  readonly detach?: boolean;
  readonly name?: string;
  readonly volume?: readonly string[];
  readonly deps: boolean;
  readonly removeOrphans?: boolean;
  readonly tty?: boolean;
  readonly interactive?: boolean;
}

/** `flotilla compose run`. Only the container writes to standard output. */
export async function runInService(
  given: Invocation,
  [service = "", ...command]: readonly string[],
  options: RunInServiceOptions,
): Promise<void> {
  const { context, environment } = given;
  const output = context.output.writingBy(async (text) => void process.stderr.write(text));
  const invocation = { ...given, context: { ...context, output } };
  const { project, selected } = await loadWithSelection(invocation, [service]);
  await refuseReturned(invocation, project);
  const all = (options.volume ?? []).map((text) => parseRunMount(text, project.directory));
  const { depends_on: needs = {}, network_mode: mode } = project.services[service] ?? {};
  if (mode?.startsWith("service:")) {
    context.warn(
      harmless(printable(`warning: it joins the networks of ${mode}, but has its own localhost`)),
    );
  }

  // Start the services that it depends on.
  const { build, pull, removeOrphans } = options;
  const images = { ...(build && { build }), ...(pull && { pull }) };
  const dependencies = Object.keys(needs).filter((name) => Object.hasOwn(project.services, name));
  if (options.deps && dependencies.length > 0) {
    await up(invocation, dependencies, {
      ...images,
      deps: true,
      awaited: awaitedBy(project, selected),
      ...(removeOrphans && { removeOrphans }),
    });
  }

  // Give the cluster the image, files and volumes that the container needs.
  const targets = all.map(({ target }) => target);
  const taken = [...targets, ...(project.services[service]?.volumes ?? []).map(targetOf)];
  const copiedUploads = (binds: readonly BindPlan[]): WritableUpload[] =>
    options.detach ? [] : writableUploads(binds, service, targets);
  const change = (binds: readonly BindPlan[]): Project => {
    const uploads = copiedUploads(binds);
    const mounts = [
      ...all.flatMap((mount) => asProjectMount(project, binds, mount) ?? []),
      ...uploads.flatMap((upload) => innerMounts(upload, taken)),
    ];
    const replaced = [...targets, ...uploads.map(targetOf)];
    return withOneOff(project, {
      service,
      command,
      options,
      environment,
      mounts,
      targets: replaced,
    });
  };
  const check = async (binds: readonly BindPlan[]): Promise<void> => {
    const uploads = options.detach ? writableUploads(binds, service, targets) : [];
    await context.consent.require(uploads.map(writesNotReturned));
  };
  const generated = `${project.name}-${service}-run-${randomBytes(6).toString("hex")}`;
  const request = { service, unit: `${generated}.service`, change, check };
  const provided = await provideService(invocation, project, request, images);
  const { converted, binds } = provided;

  // Choose its machine, and write its unit.
  const others = all.filter((mount) => asProjectMount(project, binds, mount) === undefined);
  const plan = await place(invocation, change(binds), provided, [
    ...others,
    ...copiedUploads(binds).map(asCopy),
  ]);
  const content = await provided.oneOffUnit({
    command: "compose",
    useAliases: options.useAliases === true,
    volumes: plan.volumes,
    machine: plan.machine,
    hasCopies: writesToCopies(plan),
  });

  const name = options.name ?? generated;
  const unit = `${name}.service`;
  if (options.detach) return detach(given, { service, unit }, content, plan, options);
  const image = converted.image.reference;
  const credentials = await credentialsFor([image], environment, context);
  const body = { image, credentials, content, name, remove: options.rm === true };
  const tty =
    options.tty !== false && process.stdin.isTTY === true && process.stdout.isTTY === true;
  const { interactive = true } = options;
  await runOneOff(context, body, { interactive, tty, copies: plan.copies });
}

function targetOf({ target }: { readonly target: string }): string {
  return posix.resolve("/", target);
}

/** Returns the services that these need to be healthy or completed, rather than only started. */
function awaitedBy({ services }: Project, names: ReadonlySet<string>): Set<string> {
  const needs = [...names].flatMap((name) => Object.entries(services[name]?.depends_on ?? {}));
  return new Set(needs.flatMap(([name, one]) => (one.condition === "service_started" ? [] : name)));
}

/** A volume or a path that the project itself mounts must be the same one as in its services. */
function asProjectMount(
  project: Project,
  binds: readonly BindPlan[],
  mount: RunMount,
): Mount | undefined {
  const { kind, source, target, readOnly: read_only } = mount;
  if (source === undefined) return undefined;
  if (kind === "volume") {
    const isDeclared = Object.hasOwn(project.volumes, source);
    return isDeclared ? { type: "volume", source, target, read_only } : undefined;
  }
  // Each container has its own copy of an upload, whose origin is the local path.
  const { action, isShared } = binds.find((one) => one.source === source) ?? {};
  if (action === "upload" && !isShared) return undefined;
  const isMounted = bindMountsOf(project).some((one) => !one.readOnly && one.source === source);
  return isMounted ? { type: "bind", source, target, read_only } : undefined;
}

/** Named volumes keep the container on their machine. Other ties are those of the first replica. */
async function place(
  invocation: Invocation,
  project: Project,
  { converted: { service, facts, volumes, externals }, home }: ProvidedService,
  mounts: readonly RunMount[],
): Promise<MountPlan> {
  const { context } = invocation;
  let required = home;
  const isTied = facts.sticky !== undefined || facts.hasConstraints;
  if (isTied && home === undefined) {
    const { services, snapshot } = await readTargets(invocation, [service]);
    const [first] = containersOf(services, snapshot);
    required = first?.state?.machine ?? first?.unit.target;
  }
  if (mounts.length === 0) return { volumes: [], copies: [], machine: required };
  const names = [
    ...volumes,
    ...externals.flatMap((one) => (one.kind === "volume" ? one.name : [])),
  ];
  required ??= (await context.api.volumes.list()).find(
    ({ name, state, machine }) =>
      names.includes(name) && machine && (state === "ready" || state === "pending"),
  )?.machine;
  // Only the unit has inherited mounts, and only the project has those that became config files.
  const targets = [
    ...facts.mountTargets,
    ...(project.services[service]?.volumes ?? []).map(({ target }) => target),
  ].map((target) => posix.resolve("/", target));
  // Without a replica, nothing shows whether this machine meets the service's constraints.
  const own = isTied && required === undefined ? undefined : await ownMachine(context);
  return planMounts(context, mounts, { own, required, targets });
}

async function detach(
  { context }: Invocation,
  { service, unit }: { readonly service: string; readonly unit: string },
  content: string,
  { copies }: MountPlan,
  { rm }: RunInServiceOptions,
): Promise<void> {
  const { api, output, warn } = context;
  if (copies.length > 0) {
    throw new CliError(`cannot copy ${copies[0]?.source} back from a detached container`, {
      hint: "leave out -d, or mount a named volume",
    });
  }
  if (await api.findUnit(unit)) throw new CliError(`unit ${unit} exists already`);
  await api.put(unit, { content, desired: "loaded" });
  const created = dockerContainers(await api.unit(unit), []);
  try {
    await lifecycleOf(context).launch(created);
  } catch (error) {
    // A command that was reported as failed must not run once a machine turns up.
    await api.put(unit, { desired: "loaded" });
    throw error;
  }
  if (rm)
    warn(
      harmless(`warning: a detached container stays until flotilla compose rm ${service} or down`),
    );
  await output.write(`${unit}\n`);
}
