// Scenarios in which timers and a Compose schedule meet reboots, drains, failovers and changes of leader.
import { Random } from "./kernel/random.js";
import { EVERY_TWO_MINUTES } from "./promises/timers.js";
import type { Scenario, Step } from "./scenario.js";

const service = (type: string, seconds: number, status: number, rules = "") =>
  `[Service]\nType=${type}\nEnvironment=SECONDS=${seconds} STATUS=${status}\n` +
  `ExecStart=/bin/sh -c "sleep $SECONDS; exit $STATUS"\n[X-Fleet]\n${rules}\n`;

const JOBS = {
  batch: service("oneshot", 3, 0),
  beside: service("oneshot", 3, 0, "MachineOf=db.service"),
  failing: service("oneshot", 1, 3),
  simple: service("simple", 8, 0),
};

const run = (line: string): Step => ({ type: "command", directory: "shop", line, succeeds: true });
const wait = (seconds: number): Step => ({ type: "wait", seconds });
const drain = (machine: string): Step[] => [
  run(`machine drain ${machine}`),
  run(`machine uncordon ${machine}`),
];
const failOver = (machine: string): Step[] => [
  { type: "power-off", machine },
  wait(10),
  { type: "power-on" },
];

function scenarioOf(seed: number, steps: readonly Step[]): Scenario {
  const units = { "db.service": service("simple", 9_999_999, 0) };
  for (const [name, content] of Object.entries(JOBS)) {
    units[`${name}.service`] = content;
    units[`${name}.timer`] = `[Timer]\nOnCalendar=${EVERY_TWO_MINUTES}\n`;
  }
  const paths = (type: string) => Object.keys(JOBS).map((name) => `../units/${name}.${type}`);
  const scheduled = { role: "job", setting: 1, seconds: 3, schedule: EVERY_TWO_MINUTES };
  const services = { report: scheduled, broken: { ...scheduled, fault: "crash" } };
  return {
    seed,
    machines: 3,
    isLocal: false,
    projects: { shop: { services, release: { version: 1 } } },
    units,
    keepsSchedules: true,
    steps: [
      run("compose up"),
      run(`submit ${paths("service").join(" ")}`),
      run(`start ../units/db.service ${paths("timer").join(" ")}`),
      ...steps,
    ],
  };
}

const MACHINES = ["m1", "m2", "m3"];

/** The first elapse comes two minutes after the simulation has begun. */
export const TIMER_SITUATIONS: Record<string, Scenario> = {
  "scheduled jobs meet a reboot, a failover and a new leader": scenarioOf(1, [
    wait(135),
    { type: "reboot", machine: "all", seconds: 2 },
    wait(15),
    ...failOver("m1"),
    { type: "restart-leader" },
    wait(70),
  ]),
  "the clock of the next leader is minutes behind": {
    ...scenarioOf(1, [wait(135), { type: "restart-leader" }, wait(240)]),
    machines: 2,
    clockOffsetsMs: { m2: -200_000 },
  },
  "each machine is drained while timers wait": scenarioOf(1, [
    wait(135),
    ...MACHINES.flatMap(drain),
    wait(10),
  ]),
  "a machine is drained while a timer's job runs": scenarioOf(700417, [
    wait(116),
    ...drain("m2"),
    wait(10),
  ]),
};

export function generateTimers(seed: number, length: number): Scenario {
  const random = new Random(seed);
  const faults: (() => Step[])[] = [
    () => [
      { type: "reboot", machine: random.pick([...MACHINES, "all"]), seconds: random.pick([2, 20]) },
    ],
    () => drain(random.pick(MACHINES)),
    () => failOver(random.pick(MACHINES)),
    () => [{ type: "restart-leader" }],
  ];
  const steps = [wait(random.between(100, 125))];
  while (steps.length < length) steps.push(...random.pick(faults)(), wait(random.between(1, 60)));
  return scenarioOf(seed, steps);
}
