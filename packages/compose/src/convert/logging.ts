import { type ServiceContext, useAddition } from "./context.js";

const JOURNAL = "Flotilla keeps the output for flotilla compose logs";
const OPTIONS = ["logging", "options"];

/** The defaults of Docker's `local` driver. `json-file` has one file, and no default size. */
const LOCAL = { size: "20m", files: "5" };

/** Converts `logging`. */
export function writeLogging(context: ServiceContext): void {
  const { service, unit } = context;
  const { logging } = service;
  if (logging === undefined) return;
  const { driver = "json-file" } = logging;
  if (!/^(json-file|local|journald|none)$/.test(driver)) {
    unit.refuse(["logging", "driver"], `${driver} is not supported`, `remove it; ${JOURNAL}`);
    return;
  }
  if (driver === "none" && useAddition(context, "no-log")) {
    unit.raw("Container.LogDriver", "none", ["logging", "driver"]);
    return;
  }
  const { "max-size": givenSize, "max-file": givenFiles, ...others } = logging.options ?? {};
  if ((givenSize ?? givenFiles ?? undefined) === undefined) {
    if (driver !== "none") unit.ignore(["logging"], JOURNAL);
    return;
  }
  for (const name of Object.keys(others)) unit.ignore([...OPTIONS, name], JOURNAL);
  const bytes = bytesOf(`${givenSize ?? LOCAL.size}`);
  const files = Number(givenFiles ?? (driver === "local" ? LOCAL.files : 1));
  // A deployed project may have any value here, so a bad one is not refused.
  if (!isPositive(bytes)) {
    unit.warn(
      [...OPTIONS, "max-size"],
      "the default applies: write a positive size, such as 10m",
      "harmless",
    );
  } else if (!isPositive(files)) {
    unit.warn(
      [...OPTIONS, "max-file"],
      "the default applies: write a positive number, such as 3",
      "harmless",
    );
  } else if (useAddition(context, "log-limits")) {
    // Deployed units have these labels, so LogOpt= in their place would replace their containers.
    unit.raw("Container.Label", `flotilla.log-max-size=${bytes}`, [...OPTIONS, "max-size"]);
    unit.raw("Container.Label", `flotilla.log-max-file=${files}`, [...OPTIONS, "max-file"]);
  }
}

function isPositive(value: number): boolean {
  return Number.isSafeInteger(value) && value > 0;
}

/** Unlike its other sizes, Docker reads this one in powers of 1000. Returns NaN if it is no size. */
function bytesOf(text: string): number {
  const [, number, prefix = " "] = /^(\d+(?:\.\d+)?) ?([kmgtp])?i?b?$/i.exec(text) ?? [];
  return Math.round(Number(number) * 1000 ** " kmgtp".indexOf(prefix.toLowerCase()));
}
