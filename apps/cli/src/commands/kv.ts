import type { KeyValuePair } from "@flotilla/kv";
import type { Command } from "commander";
import { fromAnyMember, openStore } from "../cluster/open-store.js";
import type { Context, ContextOf } from "../command-context.js";
import { CliError } from "../errors.js";
import { withFormat } from "../output/format-option.js";

/** Assumed for a daemon that does not report its prefixes. */
const DEFAULT_KEY_PREFIXES = ["/flotilla/", "/flotilla.private/"];

/** Adds `flotilla kv`, which accesses the cluster's key-value store. */
export function addKv(program: Command, context: ContextOf): void {
  const kv = program.command("kv").description("read and write the cluster's key-value store");
  const prefix = (command: Command): Command =>
    command.option("--prefix", "select all keys that start with KEY", false);
  prefix(withFormat(kv.command("get <key>")))
    .description("print keys and values")
    .option("--print-value-only", "print only values", false)
    .action(
      (key: string, options: { prefix: boolean; printValueOnly: boolean }, command: Command) =>
        kvGet(context(command), key, {
          prefix: options.prefix,
          valueOnly: options.printValueOnly,
        }),
    );
  withFormat(kv.command("put <key> <value>"))
    .description("write a key")
    .action((key: string, value: string, _: unknown, command: Command) =>
      kvPut(context(command), key, value),
    );
  prefix(withFormat(kv.command("del <key>")))
    .description("delete keys and print how many were deleted")
    .action((key: string, options: { prefix: boolean }, command: Command) =>
      kvDelete(context(command), key, options),
    );
  prefix(withFormat(kv.command("watch <key>")))
    .description("print changes as they happen, until Ctrl-C")
    .option("--rev <revision>", "start at this revision")
    .action((key: string, options: { prefix: boolean; rev?: string }, command: Command) =>
      kvWatch(context(command), key, { prefix: options.prefix, revision: options.rev }),
    );
  withFormat(kv.command("save <file>"))
    .description("save a backup of the store, for flotillad --restore or etcd")
    .action((file: string, _: unknown, command: Command) => kvSave(context(command), file));
}

interface KvOptions {
  readonly prefix: boolean;
}

/** `kv get`: prints each key and value on separate lines, like etcdctl. */
async function kvGet(
  context: Context,
  key: string,
  { prefix, valueOnly }: KvOptions & { readonly valueOnly: boolean },
): Promise<void> {
  await using store = await openStore(context);
  const { kvs, revision } = await store.range(key, { prefix });
  await context.output.show({ revision, kvs: kvs.map(jsonPair) }, () =>
    kvs.map((kv) => pairText(kv, valueOnly)).join(""),
  );
  if (kvs.length === 0 && !prefix) {
    throw new CliError(`key "${key}" does not exist`, { code: "not-found" });
  }
}

async function kvPut(context: Context, key: string, value: string): Promise<void> {
  await using store = await openStore(context);
  const { revision } = await store.put(key, value);
  await context.output.show({ revision }, () => "OK\n");
}

/** `kv del`: prints the number of deleted keys. */
async function kvDelete(context: Context, key: string, { prefix }: KvOptions): Promise<void> {
  if (prefix) await refuseClusterRecords(context, key);
  await using store = await openStore(context);
  const { deleted, revision } = await store.delete(key, { prefix });
  await context.output.show({ revision, deleted }, () => `${deleted}\n`);
}

/** The embedded store refuses such a prefix by itself, but an external etcd does not. */
async function refuseClusterRecords({ api }: Context, prefix: string): Promise<void> {
  const { keyPrefixes = DEFAULT_KEY_PREFIXES } = await api.cluster();
  const reached = keyPrefixes.find((reserved) => reserved.startsWith(prefix));
  if (reached === undefined) return;

  throw new CliError(`the prefix "${prefix}" includes the cluster's own records in ${reached}`, {
    hint: `nothing was deleted. Use your application's prefix, or name keys below ${reached} to delete those`,
  });
}

/** `kv save`: writes a snapshot of the store, for `flotillad --restore` and etcd's tools. */
async function kvSave(context: Context, file: string): Promise<void> {
  const { store } = await context.api.cluster();
  await using client = await openStore(context);
  const saved = await fromAnyMember(store, (url) => client.maintenance.saveSnapshot(url, file));
  await context.output.show(saved, ({ bytes, file }) => `Saved ${bytes} bytes in ${file}\n`);
}

/**
 * `kv watch`: prints PUT or DELETE, key and value, like etcdctl. JSON and YAML get one object per
 * event.
 */
async function kvWatch(
  context: Context,
  key: string,
  { prefix, revision }: KvOptions & { readonly revision: string | undefined },
): Promise<void> {
  if (revision !== undefined && !/^\d+$/.test(revision)) {
    throw new CliError(`--rev: "${revision}" is not a valid revision`, { exitCode: 2 });
  }
  await using store = await openStore(context);
  const start = revision === undefined ? {} : { startRevision: Number(revision) };
  for await (const { events } of store.watch(key, { prefix, ...start })) {
    for (const { type, kv } of events) {
      await context.output.next(
        { type, ...jsonPair(kv) },
        () => `${type.toUpperCase()}\n${pairText(kv, false)}`,
      );
    }
  }
}

function pairText({ key, value }: KeyValuePair, valueOnly: boolean): string {
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("utf8");
  return valueOnly ? `${text(value)}\n` : `${text(key)}\n${text(value)}\n`;
}

function jsonPair(kv: KeyValuePair) {
  return {
    key: Buffer.from(kv.key).toString("utf8"),
    value: Buffer.from(kv.value).toString("utf8"),
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
    lease: kv.lease.toString(16),
  };
}
