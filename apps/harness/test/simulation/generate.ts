// A seed picks what an operator does. Each seed favours a few kinds of action and some options
// ("swarm testing"), so that it repeats them often enough for long chains to form.
import { randomProject, randomRoutes } from "./generate-project.js";
import { Random } from "./kernel/random.js";
import { type Project, volumeOf } from "./project.js";
import { copyOf, type Scenario, type Step } from "./scenario.js";

/** The choices that one action makes. */
class Operator {
  readonly random: Random;
  readonly projects: Record<string, Project>;
  /** The project of the current action. */
  directory = "";
  /** How often it starts the next action while a command runs. */
  readonly #haste: number;
  readonly #carelessness: number;
  /** How much it likes each option. */
  readonly #habits = new Map<string, number>();
  #counter = 1;

  constructor(random: Random, projects: Record<string, Project>) {
    this.random = random;
    this.projects = projects;
    this.#haste = random.pick([0, 0, 0.3, 0.8]);
    this.#carelessness = random.pick([0, 0.15, 0.35]);
  }

  next(): number {
    return ++this.#counter;
  }

  service(filter = (_service) => true): string {
    const all = Object.entries(this.projects[this.directory].services);
    const fitting = all.filter(([, service]) => filter(service));
    return this.random.pick(fitting.length > 0 ? fitting : all)[0];
  }

  volume(): string {
    const service = this.service(({ data }) => data !== undefined && data !== "anonymous");
    const { data } = this.projects[this.directory].services[service];
    return volumeOf(this.directory, service, data) ?? "missing";
  }

  machine(): string {
    return this.random.pick([
      `@machine:${this.random.between(0, 2)}`,
      `@home:${this.directory}:${this.service()}`,
    ]);
  }

  /** Returns `words` as often as this seed likes the option `name`. */
  option(name: string, probability: number, words = name): string {
    if (!this.#habits.has(name)) this.#habits.set(name, this.random.pick([0, 0, 1, 3]));
    return this.random.chance(probability * this.#habits.get(name)) ? words : "";
  }

  profile(): string {
    return this.option("--profile extra", 0.2) || this.option("--profile tools", 0.1);
  }

  fault() {
    return this.random.chance(this.#carelessness)
      ? this.random.pick(["crash", "crash", "crash", "hang"])
      : undefined;
  }

  release() {
    return {
      version: this.next(),
      fault: this.fault(),
      buildSeconds: this.random.pick([0, 0, 5, 20]),
    };
  }

  /** Half of the time, it insists on a command that is refused for its consequences. */
  mayAccept(): Step[] {
    return this.random.chance(0.5) ? [{ type: "accept" }] : [];
  }

  run(...words: string[]): Step {
    const line = words.filter(Boolean).join(" ");
    const step = { type: "command", directory: this.directory, line };
    return this.random.chance(this.#haste)
      ? { ...step, nextAfter: this.random.pick([1, 1, 2, 4, 8]) }
      : step;
  }
}

/** Returns a change to the project, and the option with which `up` picks it up. */
function change(operator: Operator): [Step, string] {
  const { random, directory } = operator;
  const service = operator.service();
  const { image, routes, data, role } = operator.projects[directory].services[service];
  const edit = (fields) => [{ type: "edit", directory, service, change: fields }, ""];
  const kind = random.weighted({
    setting: 4,
    image: image ? 6 : 0,
    routes: routes ? 5 : 0,
    replicas: role === "server" && !data && service !== "side" ? 1 : 0,
    presence: { admin: 1, side: 6 }[service] ?? 0,
    pod: service === "side" ? 6 : 0,
    snapshots: data === "plain" ? 0.5 : 0,
  });
  if (kind === "setting")
    return edit({ setting: operator.next(), fault: operator.fault() ?? null });
  if (kind === "routes") return edit({ routes: randomRoutes(random, directory, service) });
  if (kind === "replicas") return edit({ replicas: random.between(1, 3) });
  if (kind === "presence") return edit({ isRemoved: random.chance(0.5) });
  if (kind === "pod") return edit({ joins: random.pick(["web", "db", null]) });
  if (kind === "snapshots") return edit({ data: "snapshots" });
  const release = operator.release();
  return image === "pulled"
    ? [{ type: "publish", service, release }, "--pull always"]
    : [{ type: "edit-source", directory, release }, "--build"];
}

function up(operator: Operator, ...words: string[]): Step {
  const scaled = operator.service(({ role, data, joins }) => role === "server" && !data && !joins);
  const canScale = !operator.projects[operator.directory].services[scaled].data;
  return operator.run(
    "compose",
    operator.profile(),
    "up",
    ...words,
    operator.option("--checkpoint", 0.35),
    operator.option("--remove-orphans", 0.2),
    operator.option("--force-recreate", 0.04) || operator.option("--no-recreate", 0.12),
    operator.option(
      "--scale",
      canScale ? 0.15 : 0,
      `--scale ${scaled}=${operator.random.between(0, 3)}`,
    ),
    operator.option(
      "service",
      0.1,
      `${operator.option("--no-deps", 0.4)} ${operator.service()}`.trim(),
    ),
  );
}

function oneOff(operator: Operator): string {
  const seconds = operator.random.pick([0, 0, 3, 30]);
  const options = [operator.option("--user missing", 0.1), operator.random.pick(["-d", "--rm"])];
  return [...options, `-e TASK=${operator.next()} -e TASK_SECONDS=${seconds}`]
    .filter(Boolean)
    .join(" ");
}

type Action = (operator: Operator, random: Random) => Step | Step[];

/** Each action, with its usual weight. */
const ACTIONS: Record<string, [number, Action]> = {
  deploy: [
    2,
    (o) => {
      const [edit, option] = change(o);
      return [edit, up(o, option), ...o.mayAccept()];
    },
  ],
  edit: [1.5, (o) => change(o)[0]],
  up: [5, (o) => up(o)],
  test: [
    0.5,
    (o) =>
      o.run(
        "compose up --exit-code-from",
        o.service(({ role }) => role === "job"),
      ),
  ],
  update: [
    2,
    (o, r) => {
      const service = o.service(({ image }) => image === "pulled");
      const isPulled = o.projects[o.directory].services[service].image === "pulled";
      const publish: Step[] = isPulled ? [{ type: "publish", service, release: o.release() }] : [];
      return [...publish, o.run(`compose -p ${o.directory} update`, r.chance(0.3) ? service : "")];
    },
  ],
  images: [1, (o, r) => o.run("compose", r.pick(["build", "pull"]))],
  down: [
    2,
    (o) =>
      o.run(
        "compose down",
        o.option("-v", 0.15) || o.option("one", 0.3, o.service()),
        o.option("--rmi local", 0.05),
      ),
  ],
  rollback: [
    3,
    (o, r) => o.run("compose rollback", o.option("revision", 0.2, `@revision:${r.between(1, 3)}`)),
  ],
  rollbackData: [
    3,
    (o, r) => o.run(`compose rollback --data --yes @checkpoint:${r.between(0, 2)}`),
  ],
  removeCheckpoint: [0.3, (o, r) => o.run(`compose rm-checkpoint @checkpoint:${r.between(0, 2)}`)],
  cancel: [1.5, (o) => o.run("compose cancel")],
  lifecycle: [
    3,
    (o, r) =>
      o.run(
        "compose",
        o.profile() || o.option("-p", 0.1, `-p ${o.directory}`),
        r.pick(["stop", "start", "restart", "kill", "kill", "rm -f -s", "create"]),
        r.chance(0.7) ? o.service() : "",
      ),
  ],
  regroup: [
    2,
    (o, r) => {
      const change = { joins: r.pick(["web", "db", null]), isRemoved: r.chance(0.2) };
      return [{ type: "edit", directory: o.directory, service: "side", change }, up(o)];
    },
  ],
  docker: [
    3,
    (o, r) =>
      o.run(
        "docker",
        r.pick(["stop", "start", "start", "restart", "rm -f", "inspect"]),
        `${o.directory}-${o.service()}-1`,
      ),
  ],
  run: [3, (o) => o.run("compose run", o.option("--no-deps", 0.3), oneOff(o), o.service())],
  copy: [
    3,
    (o, r) => {
      const [edit, option] = change(o);
      const words = [option, "--from", o.directory, o.option("--expire 1m", 0.4)];
      words.push(o.option("--checkpoint-of", 0.1, "--checkpoint-of @checkpoint:0"));
      return [
        ...(r.chance(0.7) ? [edit] : []),
        o.run(`compose -p ${copyOf(o.directory)} up`, ...words),
      ];
    },
  ],
  useCopy: [
    2,
    (o, r) =>
      o.run(
        `compose -p ${copyOf(o.directory)}`,
        r.pick(["up", "up", "up --build", "down -v", "rollback"]),
      ),
  ],
  prune: [2.5, (o, r) => o.run("image prune", r.pick(["", "--all"]))],
  backup: [2.5, (o) => o.run("backup run")],
  configure: [
    0.5,
    (o, r) => [
      o.run("backup configure", r.pick(["--schedule weekly", "--keep last=1", "--keep last=30"])),
      ...o.mayAccept(),
    ],
  ],
  scale: [
    0.5,
    (o, r) => {
      const service = o.service(({ role, joins }) => role === "server" && !joins);
      return o.run(`scale ${o.directory}-${service}@`, String(r.between(1, 2)));
    },
  ],
  restore: [
    1.5,
    (o, r) => o.run("backup restore", r.pick([`--project ${o.directory}`, o.volume()])),
  ],
  snapshot: [
    1,
    (o, r) => o.run("volume snapshot", r.pick([`create ${o.volume()}`, "restore @snapshot:0"])),
  ],
  volume: [
    1.5,
    (o, r) =>
      o.run(
        "volume",
        r.pick([
          `move ${o.volume()} @machine:${r.between(0, 2)}`,
          `promote ${o.volume()}`,
          `rm ${o.volume()}`,
        ]),
      ),
  ],
  drain: [
    0.5,
    (o, r) =>
      ["drain", "uncordon"].map(
        (
          (machine) => (verb) =>
            o.run("machine", verb, machine)
        )(`@machine:${r.between(0, 2)}`),
      ),
  ],
  accept: [1, () => ({ type: "accept" })],
  doctor: [1.5, (o, r) => [o.run("doctor"), { type: "hint", choice: r.between(0, 5) }]],
  hint: [3, (_, r) => ({ type: "hint", choice: r.between(0, 5) })],
  reboot: [
    3,
    (o, r) => ({
      type: "reboot",
      machine: r.pick([o.machine(), "all"]),
      seconds: r.pick([2, 2, 20]),
    }),
  ],
  lose: [1, (o) => ({ type: "power-off", machine: o.machine() })],
  leader: [1, () => ({ type: "restart-leader" })],
  fill: [
    0.7,
    (o, r) => ({ type: "fill-disk", machine: o.machine(), freeMiB: r.pick([0, 700, 700, 1_500]) }),
  ],
  wait: [2, (_, r) => ({ type: "wait", seconds: r.pick([5, 20, 45]) })],
  skip: [1, (_, r) => ({ type: "skip", hours: r.pick([1, 25]), suspends: r.chance(0.3) })],
};

/** The weight that a seed adds to each action that it favours. */
const FAVOUR = 60;

/** The step that ends each lasting fault, a few actions later. */
const REPAIRS = { "power-off": "power-on", "fill-disk": "free-disks" };

export function generate(seed: number, length: number): Scenario {
  const random = new Random(seed);
  const machines = random.pick([1, 1, 3]);
  const projects = { shop: randomProject(random, "shop", machines) };
  if (random.chance(0.25)) {
    const reads = volumeOf("shop", "db", projects.shop.services.db?.data);
    projects.blog = randomProject(random, "blog", machines, reads);
  }
  const operator = new Operator(random, projects);
  const usual = Object.fromEntries(
    Object.entries(ACTIONS).map(([name, [weight]]) => [name, weight]),
  );
  const weights = { ...usual };
  for (let count = random.between(2, 4); count > 0; count--)
    weights[random.weighted(usual)] += FAVOUR;
  weights.deploy += FAVOUR;
  if (machines === 1) Object.assign(weights, { lose: 0, drain: 0 });
  const steps: Step[] = Object.keys(projects).map((directory) => ({
    type: "command",
    directory,
    line: "compose up",
  }));
  if (weights.backup + weights.restore > FAVOUR || random.chance(0.2)) {
    steps.push({
      type: "command",
      directory: "shop",
      line: "backup configure /mnt/backups --password-file ../password",
    });
  } else Object.assign(weights, { backup: 0, configure: 0, restore: 0 });
  const repairs = new Set<string>();
  while (steps.length < length) {
    operator.directory = random.chance(0.7) ? "shop" : random.pick(Object.keys(projects));
    const added = [ACTIONS[random.weighted(weights)][1](operator, random)].flat();
    steps.push(...added);
    for (const type of repairs)
      if (random.chance(0.3) && repairs.delete(type)) steps.push({ type });
    for (const { type } of added) if (type in REPAIRS) repairs.add(REPAIRS[type]);
  }
  return { seed, machines, isLocal: random.chance(0.3), projects, steps };
}
