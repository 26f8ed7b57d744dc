// Promise 4: a command that names no service changes only the active services of its Compose file.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import type { World } from "../world.js";

const VERBS = /^compose (start|restart|stop|kill|rm)$/;

export function watchSelection(world: World): void {
  /** The services of which a container has started or exited during a command. */
  const touched = new Map<Command, Set<string>>();
  const note = ({ project, service, role }: Container) => {
    for (const command of world.running) {
      if (role === "task" || command.project !== project || !VERBS.test(command.verb)) continue;
      touched.set(command, (touched.get(command) ?? new Set<string>()).add(service));
    }
  };
  world.applications.on("start", note);
  world.applications.on("exit", note);

  world.checks.push(async ([command, ...others]) => {
    const { verb, directory, files, operands, output } = command;
    if (others.length > 0 || operands.length > 0 || command.has("-p", "--profile")) return;
    // The deployed definition may be that of any earlier command.
    const definitions = world.commands
      .filter((one) => one.directory === directory)
      .flatMap((one) => Object.values(one.files?.services ?? {}));
    for (const name of touched.get(command) ?? []) {
      const { profile, isRemoved, joins } = files.services[name];
      const isNeeded = verb === "compose start" && definitions.some((one) => one.dependsOn?.[name]);
      // A container may also start or exit by itself, but then the command does not list it.
      const isListed = new RegExp(`^ +${name}-\\d+: `, "m").test(output);
      if (!(profile || isRemoved) || joins || isNeeded || !isListed) continue;
      world.report(`4/${verb} changed a service that it did not select`, name);
    }
  });
}
