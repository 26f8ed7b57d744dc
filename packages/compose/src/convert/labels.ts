import { isPassable, quotePath } from "../quoting.js";
import { type ServiceContext, sortedEntries } from "./context.js";

/** Converts `labels`. */
export function writeLabels({ service, unit, legacy }: ServiceContext): void {
  const labels = sortedEntries(service.labels);
  for (const [key, value] of legacy ? [] : labels) {
    const [text, path] = [`${key}=${value}`, ["labels", key]];
    if (key === "" || key.includes("=")) unit.ignore(path, "its name is empty or contains =");
    else if (!isPassable(text)) unit.ignore(path, "it contains a NUL character or invalid Unicode");
    else unit.raw("Container.Label", quotePath(text), path);
  }
}
