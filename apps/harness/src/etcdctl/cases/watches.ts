import type { Session } from "../session.js";
import type { EtcdctlCase } from "./case.js";

/** Watches until the output matches `pattern`, and records it. */
async function watch(
  session: Session,
  args: readonly string[],
  pattern: RegExp,
  options: { readonly input?: string; readonly env?: Record<string, string> } = {},
): Promise<void> {
  const running = session.start(["watch", ...args], options);
  if (options.input !== undefined) running.write(options.input);
  await running.prints(pattern);
  session.record(["watch", ...args], await running.interrupt());
}

/** watch, once and interactively. */
export const WATCH_CASES: readonly EtcdctlCase[] = [
  {
    name: "watch: history",
    async run(session) {
      const from = `--rev=${(await session.target.revision()) + 1}`;
      await session.ctl(["put", "watch/a", "1"]);
      await session.ctl(["put", "watch/a", "2"]);
      await session.ctl(["del", "watch/a"]);
      await session.ctl(["put", "watch/b", "last"]);
      await watch(session, ["watch/a", from], /DELETE\nwatch\/a\n/);
      await watch(session, ["watch/", "--prefix", from], /last/);
      await watch(session, ["watch/", "--prefix", "--prev-kv", from], /last/);
      await watch(session, ["watch/a", "watch/c", from], /last/);
      await watch(session, ["watch/", "--prefix", from, "--write-out=fields"], /"last"/);
      await watch(session, ["watch/", "--prefix", from, "--write-out=json"], /bGFzdA==/);
      await watch(session, ["watch/", "--prefix", from, "--hex"], /\\x6c\\x61\\x73\\x74/);
      const env = { ETCDCTL_WATCH_KEY: "watch/b" };
      await watch(session, [from], /last/, { env });
      const command = ["--", "sh", "-c", "echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_VALUE"];
      await watch(session, ["watch/b", from, ...command], /"last"/);
    },
  },
  {
    name: "watch: what comes",
    async run(session) {
      const args = ["watch", "coming/", "--prefix"];
      const running = session.start(args);
      // etcdctl does not report that a watch has started, so put until an event appears.
      for (let i = 0; !/begun/.test(running.output); i++) {
        await session.target.must(["put", `coming/begun`, `${i}`]);
      }
      await session.target.must(["put", "coming/b", "2"]);
      await session.target.must(["del", "coming/", "--prefix"]);
      await running.prints(/DELETE\ncoming\/b\n\nDELETE\ncoming\/begun/);
      const result = await running.interrupt();
      const events = result.stdout.toString().replace(/(PUT\ncoming\/begun\n\d+\n)+/, "");
      session.record(args, { ...result, stdout: Buffer.from(events) });
    },
  },
  {
    name: "watch: interactive",
    async run(session) {
      const from = `--rev=${(await session.target.revision()) + 1}`;
      await session.ctl(["put", "interactive/a", "1"]);
      const running = session.start(["watch", "--interactive"]);
      running.write(`watch ${from} interactive/a\n`);
      await running.prints(/interactive\/a\n1\n/);
      running.write("progress\n");
      await running.prints(/progress notify: \d+/);
      session.record(["watch", "--interactive"], await running.interrupt());
      await watch(session, ["--interactive"], /nonsense|Invalid/i, { input: "nonsense\n" });
    },
  },
  {
    name: "watch: what is refused",
    async run(session) {
      await session.ctl(["watch"]);
      await session.ctl(["watch", "a", "b", "--prefix"]);
      await session.ctl(["watch", "a", "--rev=nonsense"]);
    },
  },
];
