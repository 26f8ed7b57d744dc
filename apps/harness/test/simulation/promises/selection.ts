// Promise 4: a command changes only the services that it selects, also in a pod and on a schedule.
import type { Command } from "../command.js";
import type { World } from "../world.js";

const VERBS = /^(compose|docker) (start|restart|stop|kill|rm)$/;

export function watchSelection(world: World): void {
  const view = () => world.cluster.machines.find(({ node }) => node).node.view;
  /** An automatic update is a deployment that no command has asked for. */
  const deployments = (project: string) =>
    [...view().records.deployment].flatMap(([name, { value }]) =>
      name.startsWith(`${project}/`) && /^(up|rollback)$/.test(value.action) ? name : [],
    );
  /** The requested run of each container and timer. A scheduled job's own changes with each elapse. */
  const requests = ({ project, files }: Command) =>
    [...view().desired].flatMap(([unit, { value }]) => {
      const [, service, suffix] =
        new RegExp(`^${project}-(\\w+)(@\\d+\\.service|\\.timer)$`).exec(unit) ?? [];
      const isElapsing = files.services[service]?.schedule && suffix !== ".timer";
      const request = value.state === "launched" ? `run ${value.run}` : "stopped";
      return service === undefined || isElapsing ? [] : { unit, service, request };
    });
  const before = new Map<Command, { units: ReturnType<typeof requests>; known: string[] }>();

  /** The deployed definition may be that of any earlier command. */
  function selectedBy(command: Command): Set<string> {
    const { verb, directory, files, operands } = command;
    if (verb.startsWith("docker")) return new Set(operands.map((name) => name.split("-")[1]));
    const active = Object.keys(files.services).filter((name) => {
      const { profile, isRemoved } = files.services[name];
      return !isRemoved && (!profile || command.has(profile));
    });
    const selected = new Set(operands.length > 0 ? operands : active);
    const definitions = world.commands
      .filter((one) => one.directory === directory)
      .flatMap((one) => Object.entries(one.files?.services ?? {}));
    // The loop also visits the services that it adds.
    for (const name of selected) {
      for (const [other, { dependsOn = {}, joins }] of definitions) {
        if (verb === "compose restart" && joins === name) selected.add(other);
        if (verb !== "compose start" || other !== name) continue;
        for (const needed of [...Object.keys(dependsOn), joins]) selected.add(needed);
      }
    }
    return selected;
  }

  world.on("begin", (command: Command) => {
    if (!VERBS.test(command.verb) || !command.files || !world.isHealthy || world.isDeploying)
      return;
    before.set(command, { units: requests(command), known: deployments(command.project) });
  });

  world.checks.push(([command, ...others]) => {
    const { units, known } = before.get(command) ?? {};
    if (units === undefined || others.length > 0 || command.sawFault) return;
    if (deployments(command.project).some((name) => !known.includes(name))) return;
    const { verb, line, succeeded } = command;
    const [selected, after] = [selectedBy(command), requests(command)];
    for (const { unit, service, request } of units) {
      const now = after.find((one) => one.unit === unit)?.request;
      if (!selected.has(service) && now !== request) {
        world.report(`4/${verb} changed a service that it did not select`, `${line}: ${unit}`);
      }
      const isNamed = command.operands.length === 0 || command.operands.includes(service);
      const hasSchedule =
        unit.endsWith(".timer") && verb.startsWith("compose") && now !== undefined;
      if (!hasSchedule || !succeeded || !isNamed || !selected.has(service)) continue;
      if (verb !== "compose rm" && (now !== "stopped") !== /start$/.test(verb)) {
        world.report(`4/${verb} left a schedule as it was`, `${line}: ${unit}`);
      }
    }
  });
}
