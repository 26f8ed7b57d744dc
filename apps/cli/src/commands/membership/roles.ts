import { ClientError, type MachineRole, type MemberInfo } from "@flotilla/client";
import type { SshOptions } from "@flotilla/client/ssh";
import { messageOf } from "@flotilla/internal";
import type { Command } from "commander";
import { poll } from "../../cluster-units/wait.js";
import { blocking, type GivenWaitOptions, waitOptions } from "../../cluster-units/wait-options.js";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { type Environment, type GlobalOptions, sshOptions } from "../../options/global-options.js";
import { withFormat } from "../../output/format-option.js";
import { machineId } from "../../output/machine-names.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { mayHaveRules, readLogins } from "../../saved-contexts/ssh-logins.js";
import { listWithPaths } from "./list-paths.js";
import { warnOfCredentials } from "./outdated-credentials.js";
import { type Removal, updateContexts } from "./removed-contexts.js";
import { forgetMachines, listUnenrolled } from "./unenrolled.js";

const ID_PREFIX_MIN = 3;

const COLUMNS: Columns<MemberInfo> = {
  name: ({ name }) => name,
  role: ({ role }) => role,
  store: ({ store }) => store ?? "",
  state: ({ state }) => state,
  ip: ({ ip }) => ip,
  machine: ({ id }, full) => machineId(id, full),
  version: ({ version }) => version ?? "",
};

/** Without the store no lease expires, so a machine that is off would be listed as up. */
const STALE_COLUMNS: Columns<MemberInfo> = {
  ...COLUMNS,
  state: ({ state }) => (state === "up" ? "unknown" : state),
};

type Goal = MachineRole | "removed";

const VERBS: readonly (readonly [verb: string, goal: Goal, description: string])[] = [
  ["promote", "manager", "make workers managers; their units keep running"],
  ["demote", "worker", "make managers workers; their units keep running"],
  ["remove", "removed", "lock machines out permanently; their units start elsewhere"],
];

/** `flotilla machine ls`, `promote`, `demote` and `remove`. */
export function addRoles(machine: Command, context: ContextOf, environment: Environment): void {
  withFormat(machine.command("ls").alias("list"))
    .description("list the machines with their roles, including those that are down")
    .option("--all", "include removed machines", false)
    .option("--no-legend", "omit the heading")
    .action(async ({ all }: { all: boolean }, command: Command) => {
      const given = context(command);
      const { api, output, isStale } = given;
      const members = await api.membership.members();
      if (members.length === 0) return listUnenrolled({ api, output });
      const shown = members.filter(({ state }) => all || state !== "removed");
      const columns = isStale?.() ? STALE_COLUMNS : COLUMNS;
      if (shown.some(({ distant }) => distant)) return listWithPaths(given, shown, columns);
      await output.show(shown, () => rowsText(shown, columns, Object.keys(columns), output));
    });
  for (const [verb, goal, description] of VERBS) {
    const added = withFormat(blocking(machine.command(`${verb} <machine...>`)))
      .description(description)
      .action(
        (names: string[], options: GivenWaitOptions & { force?: boolean }, command: Command) =>
          change(context(command), names, goal, {
            ...waitOptions(options),
            force: options.force ?? false,
            environment,
            ssh: sshOptions(command.optsWithGlobals<GlobalOptions>()),
          }),
      );
    if (verb === "remove") {
      added
        .alias("rm")
        .option("--force", "also if it has volumes or other data, which the cluster then loses");
    }
  }
}

/** Returns the machine with this name, or else the one whose ID begins with it. */
export function findMember(members: readonly MemberInfo[], text: string): MemberInfo {
  const prefix = text.replace(/\.\.\.$/, "").toLowerCase();
  const named = members.filter(({ name }) => name === text);
  const begun = members.filter(({ id }) => prefix.length >= ID_PREFIX_MIN && id.startsWith(prefix));
  // A removed machine's name can be used again.
  const byName = named.find(({ state }) => state !== "removed") ?? named[0];
  const found = byName ?? (begun.length === 1 ? begun[0] : undefined);
  if (found !== undefined) return found;
  const message =
    begun.length > 1
      ? `"${text}" matches ${begun.length} machines`
      : `there is no machine "${text}"`;
  throw new CliError(message, { hint: "flotilla machine ls lists their names and IDs" });
}

/** Returns what a change is still waiting for, or undefined if it is complete. */
export function pendingStep(
  member: MemberInfo,
  members: readonly MemberInfo[],
  goal: Goal,
): string | undefined {
  const { state, store } = member;
  if (goal !== "manager") {
    if (store !== undefined) return `it is still a ${store} in the store`;
    const isDone = goal === "removed" ? state === "removed" : state !== "changing";
    return isDone ? undefined : "the change is in progress";
  }
  if (state === "down") return undefined;
  if (state !== "up") return "it is restarting as a manager";
  const running = members.filter(
    (each) => each.store === "voter" || (each.store && each.state === "up"),
  );
  // On an external etcd, no machine has a store.
  return store === "voter" || running.length === 2 || running.length === 0
    ? undefined
    : "its store is catching up";
}

type ChangeOptions = ReturnType<typeof waitOptions> & {
  readonly force: boolean;
  readonly environment: Environment;
  /** Without the current context's tunnel and user, because each machine has its own login. */
  readonly ssh: SshOptions;
};

async function change(
  context: Context,
  names: readonly string[],
  goal: Goal,
  options: ChangeOptions,
): Promise<void> {
  const { api, output } = context;
  let members = await api.membership.members();
  if (members.length === 0 && goal === "removed") return forgetMachines(context, names);
  const answering = (await api.cluster()).machine;
  // The machine that answers goes last, because it stops answering once it is removed.
  const targets = [...new Set(names.map((name) => findMember(members, name)))].sort(
    (a, b) => Number(a.id === answering) - Number(b.id === answering),
  );
  await using outcomes = output.outcomes<
    Pick<MemberInfo, "id" | "name"> & { readonly result: Goal | "triggered" }
  >();
  for (const { id, name } of targets) {
    if (goal === "removed") await api.membership.remove(id, { force: options.force });
    else await api.membership.setRole(id, goal);
    if (!options.block) {
      await outcomes.add({ id, name, result: "triggered" }, `Triggered the change of ${name}\n`);
      continue;
    }
    const what = goal === "removed" ? "removed" : `a ${goal}`;
    const note = await poll(context, `${name} to be ${what}`, options, async () => {
      try {
        members = await api.membership.members();
      } catch (error) {
        if (!ClientError.is(error)) throw error;
        const hasExited = goal === "removed" && id === answering && error.code === "unreachable";
        if (!hasExited) return { waiting: messageOf(error) };
        members = members.filter((each) => each.id !== id);
        return { value: "" };
      }
      const member = members.find((each) => each.id === id);
      const isSeen = member !== undefined && (goal === "removed" || member.role === goal);
      const waiting = isSeen ? pendingStep(member, members, goal) : "the change is in progress";
      if (waiting !== undefined) return { waiting };
      return { value: member?.state === "down" ? "; it is down, and follows when it starts" : "" };
    });
    await outcomes.add({ id, name, result: goal }, `Machine ${name} is ${what}${note}\n`);
  }
  if (goal === "removed") {
    const remaining = members.filter(
      ({ id, state }) => state !== "removed" && !targets.some((each) => each.id === id),
    );
    const removal = { removed: targets, remaining };
    updateContexts(context, options.environment, removal);
    await undoFirewalls(context, removal, options);
  }
  if (!options.block) return;
  advise(context, members, goal === "removed" ? targets : []);
  if (targets.some(({ role }) => role === "manager")) await warnOfCredentials(context);
}

async function undoFirewalls(
  context: Context,
  { removed, remaining }: Removal,
  { block, environment, ssh }: ChangeOptions,
): Promise<void> {
  const logins = readLogins(environment);
  if (![...removed, ...remaining].some(({ id }) => mayHaveRules(logins[id]))) return;
  if (!block) {
    // A manager needs its ports until it has left the store.
    return context.note(
      "To delete the set-up's firewall rules, repeat the command without --no-wait.",
    );
  }
  const { closePorts } = await import("./over-ssh/close-ports.js");
  await closePorts(context, { removed, remaining, logins, ssh });
}

function advise(
  { note }: Context,
  members: readonly MemberInfo[],
  removed: readonly MemberInfo[],
): void {
  if (members.filter(({ role, state }) => role === "manager" && state !== "removed").length === 2) {
    note(
      "With two managers, only one votes in the store. Add or promote a third to survive the loss of any machine.",
    );
  }
  if (removed.length > 0) {
    note(
      "If a removed machine is not trusted, revoke the join tokens it knows: flotilla machine token ls",
    );
  }
  if (removed.some(({ role }) => role === "manager")) {
    // The rotation of the CA waits for this context, so it comes first.
    note(
      "If the cluster was created on it, its root user still has the context admin: flotilla context revoke admin",
    );
    note(
      "A manager knows the cluster's keys. To replace them: flotilla secret key rotate, then flotilla machine ca rotate",
    );
  }
}
