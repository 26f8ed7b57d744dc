import { expect, it } from "vitest";
import { generate } from "./generate.js";
import { scriptOf } from "./script.js";
import { shrink } from "./shrink.js";

/** Stands for a fault that needs an `up`, and then an exit of a service with `restart: always`. */
function stepsUntilFault({ projects, steps }) {
  const index = steps.findIndex(
    ({ kind, project, service }, at) =>
      kind === "exit" &&
      projects[project].services[service].restart === "always" &&
      steps
        .slice(0, at)
        .some((step) => step.project === project && step.command === "up -d" && !step.service),
  );
  return index === -1 ? undefined : index + 1;
}

it("shrinks generated histories to the steps and settings that a fault needs", async () => {
  const failing = Array.from({ length: 60 }, (_, seed) => generate(seed)).filter(stepsUntilFault);
  expect(failing.length).toBeGreaterThan(3);

  for (const history of failing) {
    const short = await shrink(history, async (candidate) => {
      expect(scriptOf(candidate)).not.toContain("undefined");
      return stepsUntilFault(candidate);
    });
    const { project, service } = short.steps.at(-1);
    expect(short.steps.map(({ kind }) => kind)).toEqual(["compose", "exit"]);
    expect(short.projects).toEqual({
      [project]: { services: { [service]: { restart: "always" } } },
    });
  }
});
