// Removes from a failing scenario whatever its failure does not need.
import type { Project } from "./project.js";
import type { Scenario, Step } from "./scenario.js";

/** Returns the number of steps after which a scenario fails in the same way, or undefined. */
export type Fails = (scenario: Scenario) => Promise<number | undefined>;

const OPTION =
  / (--(profile|pull|scale|expire|checkpoint-of|user|rmi) \S+|--(?!from|yes|data|project|password|exit)[a-z-]+|-v)(?= |$)/g;
const REQUIRED = ["role", "setting"];

const without = (object, key: string) =>
  Object.fromEntries(Object.entries(object).filter(([name]) => name !== key));

function* simplerProjects(project: Project): Generator<Project> {
  const { services } = project;
  for (const name of Object.keys(services).length > 1 ? Object.keys(services) : []) {
    yield { ...project, services: without(services, name) };
  }
  if (project.checkpoints) yield without(project, "checkpoints");
  for (const [name, service] of Object.entries(services)) {
    for (const field of Object.keys(service).filter((one) => !REQUIRED.includes(one))) {
      yield { ...project, services: { ...services, [name]: without(service, field) } };
    }
  }
}

function* simplerSteps(step: Step): Generator<Step> {
  if (step.nextAfter !== undefined) yield without(step, "nextAfter");
  for (const [option] of step.line?.matchAll(OPTION) ?? [])
    yield { ...step, line: step.line.replace(option, "") };
  if (step.release?.fault) yield { ...step, release: without(step.release, "fault") };
  if (step.release?.buildSeconds) yield { ...step, release: without(step.release, "buildSeconds") };
}

/** The changes that make later runs cheaper come first. */
function* simplerSetups(scenario: Scenario): Generator<Scenario> {
  const { machines, isLocal, projects, steps } = scenario;
  if (machines > 1) yield { ...scenario, machines: 1 };
  if (isLocal) yield { ...scenario, isLocal: false };
  for (const name of Object.keys(projects).length > 1 ? Object.keys(projects) : []) {
    yield {
      ...scenario,
      projects: without(projects, name),
      steps: steps.filter((step) => step.directory !== name),
    };
  }
}

function* simplerDetails(scenario: Scenario): Generator<Scenario> {
  yield* simplerSetups(scenario);
  for (const [name, project] of Object.entries(scenario.projects)) {
    for (const one of simplerProjects(project))
      yield { ...scenario, projects: { ...scenario.projects, [name]: one } };
  }
  for (const [index, step] of scenario.steps.entries()) {
    for (const one of simplerSteps(step))
      yield { ...scenario, steps: scenario.steps.with(index, one) };
  }
}

/** Returns a scenario that still fails, and from which no single step can be removed. */
export async function shrink(failing: Scenario, fails: Fails): Promise<Scenario> {
  let best = failing;

  async function accept(candidate: Scenario): Promise<boolean> {
    const length = await fails(candidate);
    if (length !== undefined) best = { ...candidate, steps: candidate.steps.slice(0, length) };
    return length !== undefined;
  }

  /** After a success, it continues at the same position of the new candidates. */
  async function simplify(candidatesOf: (scenario: Scenario) => Iterable<Scenario>): Promise<void> {
    for (let index = 0; index < [...candidatesOf(best)].length; ) {
      if (!(await accept([...candidatesOf(best)][index]))) index++;
    }
  }

  /** Delta debugging: it removes long runs of steps first. */
  async function removeSteps(size: number): Promise<boolean> {
    const before = best.steps.length;
    for (; size >= 1; size = Math.floor(size / 2)) {
      for (let start = 0; start < best.steps.length; ) {
        if (!(await accept({ ...best, steps: best.steps.toSpliced(start, size) }))) start += size;
      }
    }
    return best.steps.length < before;
  }

  await accept(best);
  await simplify(simplerSetups);
  await removeSteps(Math.ceil(best.steps.length / 2));
  await simplify(simplerDetails);
  while (await removeSteps(1));
  return best;
}
