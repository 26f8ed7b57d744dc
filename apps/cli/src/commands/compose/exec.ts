import { CliError } from "../../errors.js";
import { numberOption } from "../../number-option.js";
import { exec } from "../exec/index.js";
import { replicaOf, selectDeployed } from "./deployed.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { readSnapshot } from "./up/cluster-poller.js";

/** Options of `flotilla compose exec`. */
export interface ExecInServiceOptions {
  readonly index?: string;
  readonly machine?: string;
  readonly tty?: boolean;
}

/** `flotilla compose exec`. As in Docker, the command gets standard input, and a terminal if there is one. */
export async function execInService(
  invocation: Invocation,
  [service = "", ...argv]: readonly string[],
  { index, machine, tty = true }: ExecInServiceOptions,
): Promise<void> {
  const { context } = invocation;
  const replica = index === undefined ? undefined : numberOption("--index", index, 1);
  const project = await projectNameOf(invocation);
  const { units, states } = await readSnapshot(context.api);
  const [{ instances = [] } = {}] = selectDeployed(units, project, [service]);
  const [running] = instances
    .filter(({ name }) => replica === undefined || replicaOf(name) === replica)
    .flatMap((unit) =>
      states.filter(({ name, active }) => name === unit.name && active === "active"),
    );
  if (running === undefined) {
    const subject = replica === undefined ? service : `replica ${replica} of ${service}`;
    throw new CliError(`${subject} is not running`, {
      hint: "flotilla compose ps shows its state",
    });
  }
  await exec(context, running.name, argv, {
    machine: machine ?? running.machine,
    interactive: true,
    tty: tty && process.stdin.isTTY === true && process.stdout.isTTY === true,
  });
}
