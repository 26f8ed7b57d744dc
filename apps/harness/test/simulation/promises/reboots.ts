// Promise 3, for servers.
import type { Container } from "../application.js";
import type { World } from "../world.js";

/** The longest time that containers may take to return. */
const RETURN_MS = 400_000;

/** Counts the containers that serve, by project and service. */
export function countServing(
  world: World,
  project?: string,
  containers: readonly Container[] = world.applications.serving(project),
): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { project: owner, service } of containers) {
    counts.set(`${owner} ${service}`, (counts.get(`${owner} ${service}`) ?? 0) + 1);
  }
  return counts;
}

export function watchReboots(world: World): void {
  const { clock } = world;

  world.rebootChecks.push(async () => {
    if (!world.isHealthy || !(await world.comesToRest())) return undefined;
    world.emit("rested");
    const served = world.applications.serving();
    return async () => {
      // As under Docker, a container with `restart: "no"` ends with its machine.
      const returning = served.filter(({ task }) => task.isAlive || task.env.RESTART !== "no");
      const before = countServing(world, undefined, returning);
      // Copies may expire meanwhile.
      const differences = () => {
        const after = countServing(world);
        const names = [...new Set([...before.keys(), ...after.keys()])].filter(
          (name) => !name.includes("-try"),
        );
        return names.filter((name) => before.get(name) !== after.get(name));
      };
      await clock.until(() => differences().length === 0, RETURN_MS);
      for (const name of differences()) {
        const [was, is] = [before.get(name) ?? 0, countServing(world).get(name) ?? 0];
        const kind = is < was ? "3/a container did not return" : "3/a stopped container started";
        world.report(kind, `${name}: ${was} served before the reboot, and ${is} after it`);
      }
    };
  });
}
