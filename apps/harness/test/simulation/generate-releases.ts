// Scenarios in which releases fail in different ways, and an operator deploys, rolls back and runs a job.
import { Random } from "./kernel/random.js";
import type { Fault, Project } from "./project.js";
import type { Scenario, Step } from "./scenario.js";

/** A version that crashes late has done so several times by then. */
const LOOP_SECONDS = 80;

const run = (line: string, more = {}): Step => ({
  type: "command",
  directory: "shop",
  line: `compose ${line}`,
  ...more,
});
const wait = (seconds: number): Step => ({ type: "wait", seconds });

function randomProject(random: Random): Project {
  const server = () => ({
    role: "server",
    setting: 1,
    image: "pulled",
    restart: "always",
    hasNoHealthCheck: random.chance(0.4),
  });
  const services = {
    api: { ...server(), ...random.pick([{}, { data: "plain" }]) },
    migrate: { role: "job", setting: 1, seconds: random.pick([1, 5]) },
    web: {
      ...server(),
      replicas: random.between(1, 2),
      dependsOn: random.pick([{}, { migrate: "completed_successfully" }, { api: "started" }]),
    },
  };
  return { services, release: { version: 1 } };
}

export function generateReleases(seed: number, length: number): Scenario {
  const random = new Random(seed);
  const machines = random.pick([1, 3]);
  const projects = { shop: randomProject(random) };
  let counter = 1;

  function publish(service: string, fault?: Fault): Step {
    return { type: "publish", service, release: { version: ++counter, fault } };
  }

  function edit(service: string, fault?: Fault): Step {
    const change = { setting: ++counter, fault: fault ?? null };
    return { type: "edit", directory: "shop", service, change };
  }

  function deploy(): Step[] {
    const [service, other] = random.pick([
      ["api", "web"],
      ["web", "api"],
    ]);
    const fault = random.pick([undefined, undefined, "crash", "late-crash", "oversized"]);
    const others = random.pick([[], [publish(other)], [edit("migrate")]]);
    const command = random.pick(["up --pull always", "up --pull always", "-p shop update"]);
    const pause = fault === "late-crash" ? [wait(LOOP_SECONDS)] : [];
    return [publish(service, fault), ...others, run(command), ...pause];
  }

  function fault(): Step {
    const machine = random.pick(["all", "@home:shop:migrate"]);
    return random.chance(0.7)
      ? { type: "reboot", machine, seconds: 2 }
      : { type: "restart-leader" };
  }

  const actions: Record<string, () => Step[]> = {
    deploy,
    rollback: () => [run("rollback")],
    repeat: () => [run("up")],
    breakJob: () => [edit("migrate", "crash"), run("up"), fault(), edit("migrate")],
    runJob: () => [run(random.pick(["start migrate", "restart migrate", "up migrate"])), wait(8)],
    runJobMeanwhile: () => [
      publish("api"),
      run("up --pull always api", { nextAfter: 1 }),
      { ...run(""), line: "start shop-migrate@1" },
      wait(random.between(1, 8)),
      fault(),
    ],
    interrupt: () => [edit("migrate"), run("up", { nextAfter: random.between(1, 8) }), fault()],
    fault: () => [fault()],
  };
  const weights = {
    deploy: 10,
    rollback: 7,
    repeat: 2,
    breakJob: 1,
    runJob: 1,
    runJobMeanwhile: 1,
    interrupt: 1,
    fault: 2,
  };

  const steps = [run("up")];
  while (steps.length < length) steps.push(...actions[random.weighted(weights)]());
  return { seed, machines, isLocal: false, projects, steps };
}
