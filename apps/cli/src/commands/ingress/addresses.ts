import { setTimeout as sleep } from "node:timers/promises";
import type { IngressAddress, IngressAddressSettings } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Command } from "commander";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { withFormat } from "../../output/format-option.js";
import { type Columns, rowsText } from "../../output/rows.js";

const POLL_MS = 200;
/** Longer than the time limit of the user's command. */
const WAIT_MS = 70_000;
/** The time that machines get to report whether they can hold a new address. */
const REPORT_MS = 5_000;

/** Adds `flotilla ingress address`. */
export function addAddresses(ingress: Command, context: ContextOf): void {
  const address = ingress
    .command("address")
    .description("manage floating addresses, which move to a healthy ingress machine");
  withFormat(address.command("add <address>"))
    .description("add a floating IPv4 address or DNS name, or change the settings that are given")
    .option(
      "--interface <name>",
      "network interface (at first, or if empty: the one in the address's subnet)",
    )
    .option(
      "--command <text>",
      "shell command that a machine runs as root when it takes the address; empty removes it",
    )
    .option("--no-block", "do not wait until a machine has the address")
    .action((name: string, flags: AddFlags, command: Command) =>
      add(context(command), name, flags),
    );
  withFormat(address.command("ls"))
    .alias("list")
    .description("list the floating addresses with their holders")
    .option("--no-legend", "omit the heading")
    .action((_: unknown, command: Command) => list(context(command)));
  withFormat(address.command("rm <address>"))
    .alias("remove")
    .description("remove a floating address from the cluster and from its machine")
    .action(async (name: string, _: unknown, command: Command) => {
      const { api, output } = context(command);
      await api.ingress.removeAddress(name);
      await output.show({ address: name, result: "removed" }, () => `Removed ${name}\n`);
    });
}

interface AddFlags extends IngressAddressSettings {
  readonly block: boolean;
}

async function machineNames({ api }: Context): Promise<(id: string) => string> {
  const names = new Map((await api.machines()).map(({ id, name }) => [id, name]));
  return (id) => names.get(id) ?? id.slice(0, 8);
}

async function add(context: Context, name: string, flags: AddFlags): Promise<void> {
  const { api, output } = context;
  const settings = {
    ...(flags.interface !== undefined && { interface: flags.interface || null }),
    ...(flags.command !== undefined && { command: flags.command || null }),
  };
  await api.ingress.addAddress(name, settings);
  const nameOf = await machineNames(context);
  const start = performance.now();
  for (; ; await sleep(POLL_MS)) {
    const found = (await api.ingress.addresses()).find((one) => one.address === name.toLowerCase());
    if (found === undefined) throw new CliError(`${name} was removed meanwhile`);
    const { state, holder, error, candidates } = found;
    if (state === "held" || !flags.block) {
      const held = holder === undefined ? "" : `; ${nameOf(holder)} holds it`;
      return await output.show(found, () => `Added ${name}${held}\n`);
    }
    const mayRecover =
      state === "pending" || (state === "unheld" && candidates.some((c) => c.ready));
    if (performance.now() - start < (mayRecover ? WAIT_MS : REPORT_MS)) continue;
    const reasons = candidates.flatMap((c) =>
      c.reason ? `${nameOf(c.machine)}: ${c.reason}` : [],
    );
    const cause =
      holder === undefined
        ? `no machine holds it: ${reasons.slice(0, 3).join("; ") || "none can run Caddy"}`
        : `its command has not succeeded on ${nameOf(holder)}: ${error ?? "it is still running"}`;
    throw new CliError(`${name} was added, but ${cause}`, {
      hint: `Flotilla keeps trying; to undo this, run flotilla ingress address rm ${name}`,
    });
  }
}

async function list(context: Context): Promise<void> {
  const { api, output, warn } = context;
  const [addresses, nameOf] = await Promise.all([api.ingress.addresses(), machineNames(context)]);
  const columns: Columns<IngressAddress> = {
    address: ({ address }) => address,
    state: ({ state }) => state,
    holder: ({ holder }) => (holder === undefined ? "-" : nameOf(holder)),
    ready: ({ candidates }) =>
      `${candidates.filter(({ ready }) => ready).length}/${candidates.length}`,
  };
  await output.show(addresses, (all) => rowsText(all, columns, Object.keys(columns), output));
  if (output.isData) return;
  for (const { address, state, error } of addresses) {
    if (state === "unheld") warn(harmless(`no machine holds ${address}; see flotilla doctor`));
    if (error !== undefined) warn(harmless(`the command of ${address} fails: ${error}`));
  }
}
