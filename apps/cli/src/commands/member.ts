import type { StoreMemberInfo } from "@flotilla/kv";
import type { Command } from "commander";
import { openStore } from "../cluster/open-store.js";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { formatOption } from "../output/format-option.js";
import { table } from "../output/table.js";

/**
 * Adds `flotilla member`, which manages the store's members, for example to add one or replace a
 * lost one.
 */
export function addMember(program: Command, context: (command: Command) => Context): void {
  const member = program.command("member").description("list, add and remove the store's members");
  member
    .command("list")
    .alias("ls")
    .description("list the store's members")
    .addOption(formatOption())
    .action((_: unknown, command: Command) => list(context(command)));
  member
    .command("add <name> <peer-url>")
    .description("add a member and print its flotillad command: add n4 http://10.0.0.4:2380")
    .addOption(formatOption())
    .action((name: string, peerUrl: string, _: unknown, command: Command) =>
      add(context(command), name, peerUrl),
    );
  member
    .command("remove <member>")
    .alias("rm")
    .description("remove a member permanently, by name or ID; its units are rescheduled")
    .addOption(formatOption())
    .action((which: string, _: unknown, command: Command) => remove(context(command), which));
}

async function list(context: Context): Promise<void> {
  await using store = await openStore(context);
  const { members } = await store.cluster.list();
  const shown = members.map(({ id, ...rest }) => ({ id: id.toString(16), ...rest }));
  await context.output.show(shown, () => {
    const rows = shown.map(({ id, name, learner, peerUrls, clientUrls }) => [
      id,
      name || "(not started yet)",
      learner ? "learner" : "voter",
      peerUrls.join(","),
      clientUrls.join(",") || "-",
    ]);
    return table([["ID", "NAME", "ROLE", "PEERS", "CLIENTS"], ...rows]);
  });
}

async function add(context: Context, name: string, peerUrl: string): Promise<void> {
  if (!/^https?:\/\/[^\s/]+:\d+$/.test(peerUrl)) {
    throw new CliError(`"${peerUrl}" is not a valid peer URL`, {
      hint: "give the new machine's --listen-peer as http://HOST:PORT, or https://HOST:PORT with TLS",
      exitCode: 2,
    });
  }
  const [{ clusterId }, machines] = await Promise.all([
    context.api.cluster(),
    context.api.machines(),
  ]);
  await using store = await openStore(context);
  const { members } = await store.cluster.list();
  const added = await store.cluster.add([peerUrl]);
  const join = members.flatMap(({ clientUrls }) => clientUrls).join(",");
  const { host, hostname } = new URL(peerUrl);
  const secure = (url: string | undefined): boolean => url?.startsWith("https:") ?? false;
  const certificate = (listener: string, authority: string): string =>
    `--${listener}cert-file ${name}.crt --${listener}key-file ${name}.key --${authority} ca.crt`;
  const lines = [
    `flotillad --name ${name} --cluster-id ${clusterId} --data-dir /var/lib/flotilla`,
    `--initial-cluster ${name}=${peerUrl} --join ${join} --public-ip ${hostname}`,
    `--listen-peer ${host} --listen-client ${hostname}:2379 --listen-api ${hostname}:49153`,
    ...(secure(peerUrl) ? [certificate("peer-", "peer-trusted-ca-file")] : []),
    ...(secure(join) ? [certificate("", "trusted-ca-file")] : []),
    ...(secure(machines[0]?.api) ? [certificate("api-", "api-ca-file")] : []),
  ];
  const command = lines.join(" \\\n    ");
  await context.output.show(
    { id: added.id.toString(16), name, peerUrl, command },
    ({ id }) =>
      `Member ${id} was added. Run this on its machine, with an empty data directory:\n\n  ` +
      `${command}\n`,
  );
}

async function remove(context: Context, which: string): Promise<void> {
  await using store = await openStore(context);
  const { members } = await store.cluster.list();
  const isMeant = ({ id, name }: StoreMemberInfo): boolean =>
    name === which || id.toString(16) === which;
  const [found, ...more] = members.filter(isMeant);
  if (found === undefined || more.length > 0) {
    const what =
      found === undefined ? "is not a member" : `is the name of ${more.length + 1} members`;
    throw new CliError(`"${which}" ${what} of the store`, {
      hint: "flotilla member list shows their names and IDs",
    });
  }
  // Ask another member: the removed one may never learn of its removal, and so never respond.
  await using others = await openStore(context, members.length > 1 ? found.clientUrls : []);
  await others.cluster.remove(found.id);
  await context.output.show(
    { id: found.id.toString(16), name: found.name, result: "removed" },
    ({ id, name }) => `Member ${id} ${name} was removed\n`,
  );
}
