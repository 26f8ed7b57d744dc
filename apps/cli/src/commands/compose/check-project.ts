import { ComposeError, formatLocation, type Project } from "@flotilla/compose";
import { convertProject, localFiles } from "@flotilla/compose/convert";
import { referenceProblem } from "@flotilla/image/reference";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";

/**
 * Reports the converter's objections to a project. It does not say what `up` would do about them,
 * which depends on what is deployed. Only a mistake in `x-flotilla` throws, because Docker Compose
 * may accept the rest, and scripts use `config` with files for both.
 */
export async function checkProject(project: Project): Promise<void> {
  const converting = convertProject(project, { files: localFiles, privateVariables: "secret" });
  const refusals = await converting.then(
    () => [],
    (error: unknown) => {
      if (ComposeError.is(error) && error.refusals.length > 0) return error.refusals;
      throw error;
    },
  );
  const warn = (text: string): void => void process.stderr.write(`${printable(text)}\n`);
  const details: string[] = [];
  for (const { key, isExtension, message, hint, location } of refusals) {
    const problem = `${formatLocation(location)}: ${key}: ${message}`;
    const hints = hint === undefined ? [] : [`  hint: ${hint}`];
    if (isExtension) details.push(problem, ...hints);
    else for (const line of [`WARNING: ${problem}`, ...hints]) warn(line);
  }
  for (const [name, { image }] of Object.entries(project.services)) {
    const problem = image === undefined ? undefined : referenceProblem(image);
    if (problem === undefined) continue;
    const place = formatLocation(project.locate(["services", name, "image"]));
    warn(`WARNING: ${place}: services.${name}.image: ${problem}`);
  }
  if (details.length === 0) return;
  throw new CliError(`project ${project.name} has invalid x-flotilla settings`, {
    code: "invalid-value",
    details,
  });
}
