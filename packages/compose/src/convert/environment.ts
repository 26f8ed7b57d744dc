import { ARGUMENT_BYTES_MAX, SECRET_BYTES_MAX } from "@flotilla/internal";
import { isPassable } from "../quoting.js";
import { type ServiceContext, sortedEntries } from "./context.js";

const EXPOSED =
  "values from env_file and variables are stored in clear, because a machine cannot hold secrets";

/** Converts `environment`. Values from outside the Compose file go into one secret of the service. */
export function writeEnvironment(context: ServiceContext): void {
  const { project, name: serviceName, service, unit, storedValues, needs } = context;
  const hides = context.hidesVariables(serviceName);
  let isExposed = false;
  const hidden: [string, string][] = [];
  for (const [name, value] of sortedEntries(service.environment)) {
    const path = ["environment", name];
    if (name.includes("=")) unit.refuse(path, "a variable's name cannot contain =");
    if (value === null) continue;
    const assignment = `${name}=${value}`;
    const isPrivate = project.isFromOutside?.(["services", serviceName, ...path]) === true;
    isExposed ||= isPrivate && !hides;
    // The writer refuses an assignment that no process can receive.
    if (!isPrivate || !hides || name === "" || !isPassable(assignment)) {
      // Only values are expanded, so only their dollar signs are doubled.
      unit.words("Container.Environment", [`${name}=${value.replaceAll("$", "$$$$")}`], path);
    } else if (Buffer.byteLength(assignment) >= ARGUMENT_BYTES_MAX) {
      unit.refuse(path, "the variable is larger than 128 KiB", "pass it as a secret file");
    } else hidden.push([name, value]);
  }
  if (isExposed && context.options.privateVariables === "unsupported") {
    unit.warn(["environment"], EXPOSED, "harmless");
  }
  if (hidden.length === 0) return;
  const value = Buffer.from(JSON.stringify(Object.fromEntries(hidden)));
  if (value.length > SECRET_BYTES_MAX) {
    const hint = "pass large values as secret files";
    unit.refuse(["environment"], "the variables are larger than 500 KiB in all", hint);
  }
  const file = storedValues.store(
    "secret",
    `env.${serviceName}`,
    `variables of ${serviceName}`,
    value,
  );
  needs.files.push({ ...file, isEnvironment: true });
  unit.raw("X-Flotilla.Secret", `${file.name},type=variables`, ["environment"]);
}
