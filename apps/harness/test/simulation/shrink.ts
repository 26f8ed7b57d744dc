// Removes from a failing scenario whatever its failure does not need.
import { type Fails, shrinkSteps } from "../../src/process/shrink.js";
import type { Project } from "./project.js";
import type { Scenario, Step } from "./scenario.js";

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
  if (scenario.clockOffsetsMs === undefined) yield { ...scenario, clockOffsetsMs: {} };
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
export function shrink(failing: Scenario, fails: Fails<Scenario>): Promise<Scenario> {
  return shrinkSteps(failing, { fails, simplerSetups, simplerDetails });
}
