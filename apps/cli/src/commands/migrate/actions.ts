import { CliError } from "../../errors.js";
import { confirm } from "../../input/confirm.js";
import { moveProjects } from "../../migrate/move-projects.js";
import { rowsText } from "../../migrate/plan/rows.js";
import type { Direction } from "../../migrate/sides.js";
import type { Invocation } from "../../projects/invocation.js";

/** Options of both commands. */
export interface MigrateOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly url?: readonly string[];
  /** Only `from-docker` has it. */
  readonly except?: readonly string[];
  /** Only `to-docker` has it. */
  readonly release?: boolean;
}

/** `flotilla migrate from-docker`. */
export function fromDocker(
  invocation: Invocation,
  names: readonly string[],
  options: MigrateOptions,
): Promise<void> {
  return migrate(invocation, "from-docker", names, options);
}

/** `flotilla migrate to-docker`. */
export function toDocker(
  invocation: Invocation,
  names: readonly string[],
  options: MigrateOptions,
): Promise<void> {
  return migrate(invocation, "to-docker", names, options);
}

async function migrate(
  invocation: Invocation,
  direction: Direction,
  names: readonly string[],
  options: MigrateOptions,
): Promise<void> {
  const { output } = invocation.context;
  const { dryRun = false, except = [], release = false, url: urls = [] } = options;
  const { projects, rows } = await moveProjects(invocation, {
    direction,
    names,
    except,
    release,
    urls,
    dryRun,
    showPlan: (planned) => output.say(`Plan:\n${rowsText(planned)}`),
    requireConsent: () => requireConsent(options),
  });

  // The terminal may be gone by now.
  const text = dryRun ? "Dry run: nothing was changed.\n" : "";
  await output.show({ direction, dryRun, projects, rows }, () => text).catch(() => undefined);
}

async function requireConsent({ yes }: MigrateOptions): Promise<void> {
  if (yes || (await confirm())) return;
  throw new CliError("the move was not confirmed; nothing was changed", {
    hint: "answer y, or add --yes",
  });
}
