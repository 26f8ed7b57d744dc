import type { Project } from "@flotilla/compose";
import { containersOf } from "./containers.js";
import { selectDeployed, timerOf } from "./deployed.js";
import { deploy, deploymentsOn, olderManagers } from "./deployment/submit.js";
import type { Invocation } from "./invocation.js";
import { warnOfLocalEdits } from "./local-edits.js";
import { loadComposeProject } from "./project.js";
import { readScope } from "./scope.js";
import { selection, timeoutOption } from "./stop.js";
import { requireReached, trackContainers, withoutReport } from "./unreachable.js";

/** Options of `flotilla compose restart`. */
export interface RestartOptions {
  readonly timeout?: string;
  readonly deps: boolean;
}

/** `flotilla compose restart`. As in Docker, it applies no changes, and starts stopped containers too. */
export async function restart(
  invocation: Invocation,
  names: readonly string[],
  options: RestartOptions,
): Promise<void> {
  const { context } = invocation;
  const timeoutMs = timeoutOption(options.timeout);
  const { project, snapshot, services, isEmpty } = await readScope(invocation, names);
  if (isEmpty) return context.warn("no container to restart");
  const named = services.map(({ service }) => service);
  const wanted =
    options.deps && names.length > 0 ? await withFollowers(invocation, named) : new Set(named);
  const chosen = selectDeployed(snapshot.units, project, []).filter(
    // A scheduled job runs outside its schedule only if it is named.
    (one) => wanted.has(one.service) && (timerOf(one) === undefined || names.includes(one.service)),
  );
  await warnOfLocalEdits(invocation, { project, snapshot, services: chosen });
  const unreported = withoutReport(containersOf(chosen, snapshot));
  const findMissed = await trackContainers(context.api, unreported);
  if ((await deploymentsOn(context.api, project)) === undefined) {
    await (await olderManagers()).restartServices(context, chosen, timeoutMs);
  } else if (chosen.length > 0) {
    const all = chosen.map(({ service }) => service);
    await deploy(context, project, { action: "restart", ...selection(all, timeoutMs) });
  }
  requireReached("restart", await findMissed());
}

/** Adds the active services that depend on these with `restart: true`, which only the Compose file says. */
async function withFollowers(
  { command, environment }: Invocation,
  names: readonly string[],
): Promise<ReadonlySet<string>> {
  // With -p there need not be a file.
  const load = (options = {}): Promise<Project | undefined> =>
    loadComposeProject(command, environment, { ...options, quiet: true }).catch(() => undefined);
  const active = await load();
  const all = (await load({ profiles: ["*"] }))?.services ?? {};
  // Naming a service activates its profiles.
  const activated = names.flatMap((name) => all[name]?.profiles ?? []);
  const services = Object.entries(all).filter(
    ([name, { profiles = [] }]) =>
      !active?.disabledServices.includes(name) || profiles.some((one) => activated.includes(one)),
  );
  const wanted = new Set(names);
  // The loop also visits the services that it adds.
  for (const name of wanted) {
    for (const [other, { depends_on }] of services)
      if (depends_on?.[name]?.restart) wanted.add(other);
  }
  return wanted;
}
