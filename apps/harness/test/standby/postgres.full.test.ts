import { existsSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasServers, loadBase } from "../compose/bases.js";
import { type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { startWriter, type Writer } from "../soak/clients.js";
import { canRunStandby, SLOWLY, settled } from "./support.js";

const ADDRESS = "10.77.0.200";
const VOLUME = "site_data";
const FILE = join(import.meta.dirname, "site/compose.yaml");
const { VOLUME_MB = "32" } = process.env;
const hasIngress = existsSync("/usr/bin/caddy") && existsSync("/usr/bin/arping");

describe.runIf(canRunStandby && hasServers && hasIngress)(
  "PostgreSQL on a standby volume, behind a floating address",
  { timeout: 900_000 },
  () => {
    let cluster: NetworkCluster;
    let writer: Writer;
    const compose = (...args: string[]) => cluster.ok("compose", "-f", FILE, ...args);
    const inDatabase = (...command: string[]) => compose("exec", "db", ...command);
    const query = (sql: string) => inDatabase("psql", "-U", "postgres", "-Atc", sql);
    const report = (text: string, ms: number) =>
      console.log(`${text}: ${(ms / 1_000).toFixed(1)} s`);

    async function takesWrites(): Promise<void> {
      const since = Date.now();
      await waitFor("writes", () => writer.acknowledged.at(-5)?.sentAt > since, SLOWLY);
    }

    /** Runs a disruption and its repair, and returns the longest pause and the rows that were lost. */
    async function measure(disrupt: () => Promise<unknown>, repair = async () => {}) {
      await takesWrites();
      const first = writer.acknowledged.length - 1;
      await disrupt();
      await takesWrites();
      const rows = writer.acknowledged.slice(first);
      await repair();
      const volume = await settled(cluster, VOLUME);
      const all = writer.acknowledged.slice();
      const stored = new Set((await query("SELECT id FROM rows")).split("\n"));
      const lost = all.filter(({ id }) => !stored.has(id) && !known.has(id));
      for (const { id } of lost) known.add(id);
      const pauseMs = Math.max(...rows.slice(1).map(({ at }, i) => at - rows[i].at));
      return { volume, lost, pauseMs };
    }
    const known = new Set<string>();

    beforeAll(async () => {
      cluster = await startNetworkCluster({ flags: ["--machine-ttl=3"] });
      await loadBase(cluster, "postgres");
      await compose("up");
      await waitFor("PostgreSQL", () => query("CREATE TABLE rows (id text PRIMARY KEY)"), SLOWLY);
      await inDatabase("sh", "-c", `head -c ${VOLUME_MB}m /dev/urandom >$PGDATA/ballast; sync`);
      await cluster.ok("ingress", "address", "add", ADDRESS);
      await settled(cluster, VOLUME);
      const command = [process.execPath, join(import.meta.dirname, "insert-rows.mjs"), ADDRESS];
      writer = startWriter(cluster, command, () => true);
    }, 900_000);

    afterAll(async () => {
      await writer?.stop();
      await cluster?.[Symbol.asyncDispose]();
    });

    it("survives the power loss of each machine in turn", async () => {
      const left = new Set(cluster.machines);
      let failovers = 0;
      while (left.size > 0) {
        const { primary, second } = await settled(cluster, VOLUME);
        const victim = left.has(primary) ? primary : [...left][0];
        left.delete(victim);
        const { volume, lost, pauseMs } = await measure(
          () => victim.powerOff(),
          () => victim.powerOn(),
        );
        const role = victim === primary ? "primary" : victim === second ? "standby" : "other";
        report(`${victim.name} (${role}) powered off, no writes for`, pauseMs);
        report("  commits lost over", lost.length === 0 ? 0 : lost.at(-1).at - lost[0].at);
        await inDatabase(
          "pg_amcheck",
          "-Upostgres",
          "--install-missing",
          "--heapallindexed",
          "postgres",
        );
        if (victim === primary) failovers++;
        expect(volume.standby.failovers).toHaveLength(failovers);
        if (victim !== primary) {
          expect(lost).toEqual([]);
          continue;
        }
        expect([volume.primary, volume.orphans.some((one) => one.machine === victim.id)]).toEqual([
          second,
          true,
        ]);
        // The old primary is the standby now, and a full transfer would have included the ballast.
        const { stdout } = await victim.exec("ip", "-json", "-stats", "link", "show", "eth0");
        expect(volume.second).toBe(victim);
        expect(JSON.parse(stdout)[0].stats64.rx.bytes).toBeLessThan(Number(VOLUME_MB) * 2 ** 20);
        const [{ snapshotAt, lossMs }] = volume.standby.failovers;
        expect(lossMs).toBeLessThanOrEqual(10_000);
        expect(lost.filter(({ at }) => at < snapshotAt || at > snapshotAt + lossMs)).toEqual([]);
      }
      const lossText = /lost the writes after .* \(at most [\d.]+ s\)/;
      expect(await cluster.ok("events", "-n", "500")).toMatch(lossText);
      expect(await cluster.ok("explain", "site-db@1")).toMatch(lossText);
      expect(await cluster.ok("volume", "ls")).toMatch(
        /site_data\s+n\d\s+ready.*n\d, [\d.]+ s behind/,
      );
    });

    it("keeps running through a restart of its flotillad", async () => {
      const { primary, standby } = await settled(cluster, VOLUME);
      const started = await query("SELECT pg_postmaster_start_time()");
      await primary.endDaemon("SIGUSR2");
      const since = Date.now();
      await waitFor("the usual lease to be over", () => Date.now() > since + 11_000);
      await primary.restartDaemon();
      expect((await settled(cluster, VOLUME)).standby.epoch).toBe(standby.epoch);
      expect(await query("SELECT pg_postmaster_start_time()")).toBe(started);
    });

    it("loses nothing in a drain, a move and a shutdown", async () => {
      const { primary } = await settled(cluster, VOLUME);
      const drain = await measure(() => cluster.ok("drain", primary.name));
      report(`drain with ${VOLUME_MB} MB, no writes for`, drain.pauseMs);
      expect(drain.volume.primary).not.toBe(primary);
      expect(drain.lost).toEqual([]);

      await cluster.ok("uncordon", primary.name);
      const move = await measure(() => cluster.ok("volume", "move", VOLUME, primary.name));
      report("move, no writes for", move.pauseMs);
      expect(move.volume.primary).toBe(primary);
      expect(move.lost).toEqual([]);

      const shutdown = await measure(
        () => primary.stop(),
        () => primary.restartDaemon(),
      );
      report("shutdown, no writes for", shutdown.pauseMs);
      expect(shutdown.volume.primary).not.toBe(primary);
      expect(shutdown.volume.standby.failovers).toEqual(drain.volume.standby.failovers);
      expect(shutdown.lost).toEqual([]);
    });
  },
);
