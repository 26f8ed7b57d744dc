// Removes from a history whatever its difference does not need.
import { type Fails, shrinkSteps } from "../../process/shrink.js";
import { type History, targetsOf, withService } from "./history.js";

function without<T extends object>(object: T, key: string): T {
  return Object.fromEntries(Object.entries(object).filter(([name]) => name !== key)) as T;
}

function* simplerSetups(history: History): Generator<History> {
  const { projects, steps } = history;
  for (const name of Object.keys(projects).length > 1 ? Object.keys(projects) : []) {
    yield {
      ...history,
      projects: without(projects, name),
      steps: steps.filter((step) => !("project" in step) || step.project !== name),
    };
  }

  for (const { project, service } of targetsOf(projects)) {
    const services = without(projects[project]!.services, service);
    if (Object.keys(services).length === 0) continue;
    yield {
      ...history,
      projects: { ...projects, [project]: { ...projects[project], services } },
      steps: steps.filter(
        (step) => !("project" in step) || step.project !== project || step.service !== service,
      ),
    };
  }
}

function* simplerDetails(history: History): Generator<History> {
  yield* simplerSetups(history);

  const { projects, shared } = history;
  if (shared.subnet) yield { ...history, shared: without(shared, "subnet") };

  for (const [name, project] of Object.entries(projects)) {
    for (const key of Object.keys(without(project, "services"))) {
      yield { ...history, projects: { ...projects, [name]: without(project, key) } };
    }
  }

  for (const target of targetsOf(projects)) {
    const settings = projects[target.project]!.services[target.service]!;
    for (const key of Object.keys(settings)) {
      yield { ...history, projects: withService(projects, target, without(settings, key)) };
    }
  }
}

/** Returns a history that still fails, and from which no single step can be removed. */
export function shrink(failing: History, fails: Fails<History>): Promise<History> {
  return shrinkSteps(failing, { fails, simplerSetups, simplerDetails });
}
