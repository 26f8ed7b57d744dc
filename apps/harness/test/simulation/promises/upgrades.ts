// The parts of promises 4 and 7 that concern copies, rollbacks with data and automatic updates.
import type { Command } from "../command.js";
import { isCopy } from "../scenario.js";
import type { World } from "../world.js";
import { countServing } from "./reboots.js";

const START_MS = 60_000;
const TERMINATED = 143;

export function watchUpgrades(world: World): void {
  const { applications, clock } = world;
  const viewOf = () => world.cluster.machines.find(({ node }) => node)?.node.view;
  /** The servers that an automatic update has stopped and nothing has started, by project and service. */
  const stopped = new Set<string>();

  const isUpdatingItself = (project: string) =>
    [...(viewOf()?.records.deployment ?? [])].some(
      ([name, { value }]) =>
        name.startsWith(`${project}/`) &&
        value.author === "auto-update" &&
        value.phase === "running",
    );

  applications.on("exit", ({ task, project, service, role }) => {
    if (role === "server" && task.exitCode === TERMINATED && isUpdatingItself(project))
      stopped.add(`${project} ${service}`);
  });
  applications.on("start", ({ project, service, role }) => {
    if (role === "server") stopped.delete(`${project} ${service}`);
  });
  world.on("begin", ({ verb, onlyReads }: Command) => {
    if (!onlyReads && !/^compose (cancel|rollback)$/.test(verb)) stopped.clear();
  });

  // "… runs revision N again."
  world.checks.push(async ([{ verb, project, succeeded, output }, ...others]) => {
    if (verb !== "compose rollback" || !succeeded || others.length > 0 || !world.isHealthy) return;
    const left = () =>
      [...stopped].filter(
        (name) => name.startsWith(`${project} `) && !countServing(world).has(name),
      );
    if (/^ +remove /m.test(output) || (await clock.until(() => left().length === 0, START_MS)))
      return;
    world.report("4/a rollback left what an automatic update had stopped", left().join(", "));
  });

  world.on("end", ({ line, output, project = "" }: Command) => {
    const [, planned] = /^Plan for restoring revision (\d+) .* its data:$/m.exec(output) ?? [];
    const [, restored = planned] = /runs revision (\d+) again, with /.exec(output) ?? [];
    if (planned !== restored) {
      const detail = `${line} restored revision ${restored}, not ${planned}`;
      world.report("4/a rollback did not follow its plan", detail);
    }
    for (const [, image] of isCopy(project) ? output.matchAll(/^ +image (\S+): removed/gm) : []) {
      if (!image.startsWith(`localhost/${project}-`))
        world.report("7/a copy removed an image of its source", `${line} removed ${image}`);
    }
  });

  // "block egress: it reaches only its own services"
  world.checks.push(([{ verb, line, project, succeeded, output }, ...others]) => {
    if (verb !== "compose up" || !succeeded || others.length > 0) return;
    if (!/^ +block +egress/m.test(output) || /^Dry run/m.test(output)) return;
    const [open] =
      [...(viewOf()?.units ?? [])].find(
        ([, { value }]) =>
          value.content.includes(`\nProject=${project}\n`) &&
          /^Network=(?!.*internal=true)/m.test(value.content),
      ) ?? [];
    if (open) world.report("4/a copy kept its egress", `${open} has it after ${line}`);
  });
}
