import type { Session } from "../session.js";
import type { CtlTarget } from "../target.js";
import type { EtcdctlCase } from "./case.js";

async function grant(session: Session, ttl: string, at: CtlTarget = {}): Promise<string> {
  const { stdout } = await session.target.must(["lease", "grant", ttl], at);
  return stdout.toString().split(" ")[1] ?? "";
}

/** Revokes the leases of other cases, which would expire at unpredictable times. */
async function revokeAll(session: Session, at: CtlTarget): Promise<void> {
  const { stdout } = await session.target.must(["lease", "list"], at);
  for (const id of stdout.toString().match(/^[0-9a-f]+$/gm) ?? []) {
    // It may have expired meanwhile.
    await session.target.must(["lease", "revoke", id], at).catch(() => {});
  }
}

/** lease, lock and elect. */
export const LEASE_CASES: readonly EtcdctlCase[] = [
  {
    name: "lease",
    async run(session) {
      await session.inFormats(["lease", "grant", "100"], {
        mask: (output) => output.replace(/^2: -?\d+$/m, "2: ID"),
      });
      await session.ctl(["lease", "grant", "1"]);
      const id = await grant(session, "100");
      await session.ctl(["put", "lease/a", "1", `--lease=${id}`]);
      await session.ctl(["put", "lease/b", "1", `--lease=${id}`]);
      const remaining = (output: string): string => output.replace(/^3: \d+$/m, "3: SECONDS");
      await session.inFormats(["lease", "timetolive", id], { mask: remaining });
      // etcd's order of keys is that of a Go map.
      const sorted = (output: string): string =>
        remaining(output).replace(/lease\/[ab]|bGVhc2UvY[Qg]==/g, "KEY");
      await session.inFormats(["lease", "timetolive", id, "--keys"], { mask: sorted });
      await session.inFormats(["lease", "keep-alive", "--once", id]);
      await session.inFormats(["get", "lease/a"]);
      const going = session.start(["lease", "keep-alive", id]);
      await going.prints(/keepalived/);
      session.record(["lease", "keep-alive", id], await going.interrupt());
      await session.ctl(["lease", "revoke", id]);
      await session.ctl(["get", "lease/", "--prefix"]);
      await session.ctl(["lease", "timetolive", id]);
      await session.ctl(["lease", "keep-alive", "--once", id]);
      await session.ctl(["lease", "keep-alive", id]);
      await session.ctl(["lease", "revoke", id]);
    },
  },
  {
    name: "lease list",
    async run(session) {
      // etcd 3.4 answers from the member's local state, which may lag.
      const at = { endpoints: session.target.cluster.endpoints.slice(0, 1) };
      await revokeAll(session, at);
      const id = await grant(session, "1000", at);
      const { stdout } = await session.ctl(["lease", "list"], { unordered: true, ...at });
      session.note(stdout.toString().includes(id) ? "lists it" : "does not list it");
      for (const format of ["json", "table", "fields"]) {
        await session.ctl(["lease", "list", `--write-out=${format}`], { unordered: true, ...at });
      }
      await session.ctl(["lease", "revoke", id]);
    },
  },
  {
    name: "lease: what is refused",
    async run(session) {
      await session.ctl(["lease", "grant"]);
      await session.ctl(["lease", "grant", "nonsense"]);
      await session.ctl(["lease", "grant", "--", "-1"]);
      await session.ctl(["lease", "grant", "0"]);
      await session.ctl(["lease", "grant", "9000000001"]);
      await session.ctl(["lease", "revoke", "nonsense"]);
      await session.ctl(["lease", "revoke", "123abc"]);
      await session.ctl(["lease", "timetolive", "123abc"]);
    },
  },
  {
    name: "lock",
    async run(session) {
      await session.ctl(["lock", "a-lock", "echo", "held"]);
      await session.ctl(["lock", "a-lock", "--ttl=5", "sh", "--", "-c", "exit 3"]);
      await session.ctl(["lock"]);
      const first = session.start(["lock", "b-lock"]);
      await first.prints(/b-lock/);
      const second = session.start(["lock", "b-lock"]);
      const waits = /b-lock/.test(second.output) ? "does not wait" : "waits";
      session.record(["lock", "b-lock"], await first.interrupt());
      session.note(`the second one ${waits}`);
      await second.prints(/b-lock/);
      session.record(["lock", "b-lock"], await second.interrupt());
      await session.ctl(["get", "b-lock", "--prefix"]);
    },
  },
  {
    name: "elect",
    async run(session) {
      const first = session.start(["elect", "an-election", "first"]);
      await first.prints(/first/);
      const listener = session.start(["elect", "--listen", "an-election"]);
      await listener.prints(/first/);
      const second = session.start(["elect", "an-election", "second"]);
      session.record(["elect", "an-election", "first"], await first.interrupt());
      await second.prints(/second/);
      await listener.prints(/second/);
      session.record(["elect", "--listen", "an-election"], await listener.interrupt());
      session.record(["elect", "an-election", "second"], await second.interrupt());
      await session.ctl(["elect", "an-election"]);
      await session.ctl(["elect"]);
    },
  },
];
