import type { DownRequest, KeptVolume } from "@flotilla/client";
import type { Project, Service } from "@flotilla/compose";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { fetchPlan, printWarnings } from "./deployment/plan.js";
import { deploy } from "./deployment/submit.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { ifAbsent } from "./ownership.js";
import { loadComposeProject } from "./project.js";
import { scopeOf } from "./selection.js";
import { warnOfOtherDirectory } from "./source/other-directory.js";
import { stopTimeoutOf } from "./timeout-option.js";
import { track, warnOfUnconfirmed } from "./unreachable.js";

const REASONS: Partial<Record<KeptVolume["reason"], string>> = {
  external: "it is external",
  unused: "no active service of the file uses it",
};

/** Options of `flotilla compose down`. */
export interface DownOptions {
  readonly volumes?: boolean;
  readonly dryRun?: boolean;
  readonly timeout?: string;
  /** `local` selects only the images whose names Compose has generated. */
  readonly rmi?: "local" | "all";
}

/** `flotilla compose down`. */
export async function down(
  invocation: Invocation,
  names: readonly string[],
  { volumes: deletesData = false, dryRun = false, timeout, rmi }: DownOptions,
): Promise<void> {
  const { context, command, environment } = invocation;
  const { api, output } = context;
  const stopTimeout = stopTimeoutOf(timeout);
  if (deletesData && names.length > 0) {
    const hint = "delete single volumes with flotilla volume rm";
    throw new CliError("--volumes applies to a whole project", { hint, exitCode: 2 });
  }
  // Only the file says which volumes are those of the active profiles.
  const file = deletesData ? await loadComposeProject(command, environment) : undefined;
  const project = file?.name ?? (await projectNameOf(invocation));
  if (file) await warnOfOtherDirectory(invocation, file);
  const hasKeys = Object.values(file?.services ?? {}).some(usesStore);
  const request: DownRequest = {
    action: "down",
    keys: hasKeys,
    scope: scopeOf(file),
    ...(names.length > 0 && { services: names }),
    ...stopTimeout,
    ...(file && volumesOf(file)),
    ...(rmi && { images: rmi }),
  };

  const plan = await fetchPlan(context, project, request);
  const { volumes, keptVolumes = [], images = [], dropsCheckpoints: checkpoints = [] } = plan;
  const services = plan.services.map(({ service }) => service).sort();
  const oneOffs = plan.containers
    .filter((container) => !services.includes(container.service))
    .map((container) => container.name);
  const keptFor = (wanted: KeptVolume["reason"]): string[] =>
    keptVolumes.flatMap(({ name, reason }) => (reason === wanted ? name : []));
  for (const volume of keptFor("foreign")) {
    context.warn(`warning: volume ${volume} is kept: project ${project} does not own it`);
  }
  const kept = keptFor("bind");
  const sparedLines = keptVolumes.flatMap(({ name, reason }) =>
    REASONS[reason] ? `  volume ${name}: kept, because ${REASONS[reason]}\n` : [],
  );
  const result = {
    project,
    services,
    volumes,
    kept,
    ...(checkpoints.length > 0 && { checkpoints }),
    ...(hasKeys && { store: project }),
  };
  if (dryRun) {
    printWarnings(context, plan);
    const lines = [
      ...result.services.map((service) => `  remove ${printable(service)}\n`),
      ...oneOffs.map((name) => `  remove ${printable(name)}\n`),
      ...volumes.map((volume) => `  delete volume ${volume}\n`),
      ...sparedLines,
      ...checkpoints.map((revision) => `  delete the checkpoint of revision ${revision}\n`),
      ...images.map((image) => `  remove image ${printable(image)}\n`),
      hasKeys ? "  delete the project's keys in the store\n" : "",
      keptText(kept),
    ];
    return output.show(result, () => `${lines.join("")}Dry run: nothing was changed.\n`);
  }

  const isAbsent = plan.settled && !(await api.projects.get(project).catch(ifAbsent));
  const submitted = isAbsent ? undefined : await deploy(context, project, request);
  const deleted = submitted?.plan.volumes ?? [];
  for (const volume of deleted) await output.say(`  volume ${volume}: deleted\n`);
  for (const line of sparedLines) await output.say(line);
  for (const one of checkpoints) await output.say(`  checkpoint of revision ${one}: deleted\n`);
  for (const image of images) {
    await api.images.remove(image).then(
      () => output.say(`  image ${printable(image)}: removed\n`),
      (error: Error) => context.warn(printable(`warning: ${image} is kept: ${error.message}`)),
    );
  }
  if (hasKeys) await output.say("  keys in the store: deleted\n");
  const unconfirmed = await track(api, plan.reaches)();
  warnOfUnconfirmed(context, unconfirmed);
  const mayRun = [...new Set(unconfirmed.map(({ container }) => container.name))];
  await output.show({ ...result, ...(mayRun.length > 0 && { unconfirmed: mayRun }) }, () => {
    if (services.length + oneOffs.length + volumes.length === 0) {
      return `Project ${project} is not deployed.\n${keptText(kept)}`;
    }
    const subject = summaryOf(project, names, mayRun);
    return `${subject}.${deletesData ? "" : " Volumes are kept."}\n${keptText(kept)}`;
  });
}

function summaryOf(project: string, names: readonly string[], mayRun: readonly string[]): string {
  if (names.length + mayRun.length === 0) return `Project ${project} is down`;
  const removed = `Removed ${names.length === 0 ? `project ${project}` : names.join(", ")}`;
  if (mayRun.length === 0) return removed;
  return `${removed}, but ${printable(mayRun.join(", "))} may still run`;
}

function volumesOf(file: Project): Pick<DownRequest, "volumes" | "externalVolumes"> {
  const all = Object.values(file.volumes);
  return {
    volumes: all.flatMap(({ name, external }) => (external ? [] : name)),
    externalVolumes: all.flatMap(({ name, external }) => (external ? name : [])),
  };
}

/** Returns the lines that name the kept volumes of bind mounts and the command that deletes them. */
function keptText(kept: readonly string[]): string {
  if (kept.length === 0) return "";
  const command = `flotilla volume rm ${kept.join(" ")}`;
  const text =
    "The data of bind mounts is kept, as in Docker. To delete it, except for a machine's own paths:";
  return `${text}\n  ${command}\n`;
}

function usesStore(service: Service): boolean {
  return `${(service["x-flotilla"] as { store?: unknown } | undefined)?.store}` === "true";
}
