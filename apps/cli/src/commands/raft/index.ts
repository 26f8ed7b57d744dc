import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import { withFormat } from "../../output/format-option.js";
import { raftInspect } from "./inspect.js";
import { raftVerify } from "./verify.js";

/** Adds `flotilla raft`: offline tools for a store member's local data directory. */
export function addRaft(program: Command, context: ContextOf): void {
  const raft = program
    .command("raft")
    .description("inspect a store member's log and snapshots offline");
  const machine = (command: Command): Command => withFormat(command).option("--json", "as -o json");
  machine(raft.command("inspect <dir>"))
    .description("show the contents of a data directory without changing it")
    .option("--entries <from-to>", "entries to show: 120-140, 120- or 120 (default: the last ten)")
    .action((dir: string, options: { entries?: string }, command: Command) =>
      raftInspect(context(command), dir, { entries: options.entries }),
    );
  machine(raft.command("verify <dir>"))
    .description("check every byte of a data directory; exit with code 1 if it is damaged")
    .action((dir: string, _: unknown, command: Command) => raftVerify(context(command), dir));
}
