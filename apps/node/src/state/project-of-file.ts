import { parseUnit } from "./unit-models.js";

const ONE_OFF = /^One-off of Compose service \S+ of project (\S+)$/;

/** Returns the Compose project that a file names, as one of its services or as a one-off container. */
export function projectOfFile(name: string, content: string): string | undefined {
  const { model, compose } = parseUnit(name, content);
  return compose?.project ?? ONE_OFF.exec(model?.unit.description ?? "")?.[1];
}
