// One round of disruptions by default. `npm run soak:application -w @flotilla/harness` runs for 30 minutes.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chooseSeed, seededRandom } from "../../src/process/random.js";
import { hasServers } from "../compose/bases.js";
import { canRunIngress } from "../ingress/pebble.js";
import { canRunNetworkCluster } from "../network/cluster.js";
import { storeCommand } from "./clients.js";
import { planRound } from "./disruptions.js";
import { cgroupsOf, findLeaks, type Inventory, summarize, takeInventory } from "./inventory.js";
import { Shop } from "./shop.js";

const SEED = chooseSeed();
const MINUTES = Number(process.env["MINUTES"] ?? 0);
if (!Number.isInteger(SEED)) throw new Error("SEED must be an integer");
// The writers stop by themselves after about 160 minutes.
if (!(MINUTES >= 0 && MINUTES <= 120)) throw new Error("MINUTES must be a number from 0 to 120");

const startedAt = Date.now();
let shop: Shop;
let idle: Inventory[];
let running: Inventory[];

function log(text: string): void {
  console.log(`${new Date(Date.now() - startedAt).toISOString().slice(11, 19)} ${text}`);
}

function report(title: string, inventories: Inventory[]): Inventory[] {
  log([title, ...inventories.map((each, i) => `  n${i + 1}: ${summarize(each)}`)].join("\n"));
  return inventories;
}

const takeInventories = () => Promise.all(shop.cluster.machines.map(takeInventory));

/** Takes the lowest of several samples, so that a health check in progress does not count. */
async function takeBaseline(title: string): Promise<Inventory[]> {
  let lowest = await waitFor("an inventory", takeInventories);
  for (let sample = 0; sample < 4; sample++) {
    await sleep(1_000);
    lowest = (await waitFor("an inventory", takeInventories)).map(
      (now, i) => new Map([...now].map(([key, n]) => [key, Math.min(n, lowest[i].get(key) ?? 0)])),
    );
  }
  return report(title, lowest);
}

/** Clean-up is asynchronous, so a leak is what remains after two minutes. */
async function expectNoLeaks(title: string, baseline: Inventory[]): Promise<void> {
  const check = async () => {
    const now = await takeInventories();
    const leaks = now.flatMap((each, i) =>
      findLeaks(baseline[i], each).map((leak) => `n${i + 1} ${leak}`),
    );
    if (leaks.length > 0) throw new Error(leaks.join("\n"));
    return now;
  };
  report(title, await waitFor("no leaks", check, { timeoutMs: 120_000, intervalMs: 1_000 }));
}

async function checkLeaks(): Promise<void> {
  await shop.spread();
  await expectNoLeaks("no leaks", running);
}

async function checkData(): Promise<void> {
  expect(await shop.findLosses()).toEqual([]);
  const [rows, keys] = [shop.orders, shop.puts].map(({ acknowledged }) => acknowledged.length);
  log(`none lost of ${rows} rows and ${keys} keys`);
}

describe.runIf(canRunNetworkCluster && canRunIngress && hasServers)(
  `a shop under faults (SEED=${SEED} MINUTES=${MINUTES})`,
  { timeout: (MINUTES + 30) * 60_000 },
  () => {
    beforeAll(async () => {
      log(`SEED=${SEED} MINUTES=${MINUTES}`);
      shop = new Shop();
      await shop.prepare();
      log(`the cluster is up in ${shop.cluster.root}`);
      // The first container creates what a machine keeps: the bridge, the tunnel and the helper.
      await shop.compose("up");
      await shop.compose("down", "-v");
      idle = await takeBaseline("baseline without the application");
      await shop.compose("up");
      shop.startWriters();
      await shop.spread();
      running = await takeBaseline("baseline with the application");
    }, 1_200_000);

    afterAll(() => shop?.[Symbol.asyncDispose]());

    it("recovers from every disruption, without a lost write or a leak", async () => {
      const random = seededRandom(SEED);
      const end = Date.now() + MINUTES * 60_000;
      // The first round always runs to its end, so that a short soak has every disruption.
      for (let round = 1; round === 1 || Date.now() < end; round++) {
        for (const disrupt of planRound(round, random)) {
          if (round > 1 && Date.now() >= end) break;
          await disrupt({ shop, random, log, checkLeaks });
          await shop.recovered();
        }
        await checkData();
      }
      await checkLeaks();
    });

    it("would have noticed a lost row or key", async () => {
      await shop.stopWriters();
      const [row, key] = [shop.orders, shop.puts].map(({ acknowledged }) => acknowledged[0].id);
      await shop.query(`DELETE FROM orders WHERE id = '${row}'`);
      await shop.cluster.onClient("env", `KEY=${key}`, ...storeCommand(shop.cluster, "delete"));
      expect(await shop.findLosses()).toEqual([
        `row ${row}`,
        ...["n1", "n2", "n3"].map((name) => `key ${key} on ${name}`),
      ]);
    });

    it("leaves nothing behind after compose down", async () => {
      await shop.compose("down", "-v");
      await expectNoLeaks("no leaks after compose down", idle);
    });

    it("would have noticed each kind of leak", async () => {
      const n3 = shop.cluster.machines[2];
      const leak = `import{openSync}from'node:fs';globalThis.leak=Buffer.alloc(2e8,1);for(let i=0;i<50;i++)openSync('/dev/null')`;
      n3.env["NODE_OPTIONS"] = `--import=data:text/javascript,${encodeURIComponent(leak)}`;
      await n3.restartDaemon();
      await n3.exec("sh", "-c", "mkdir /run/leak; mount -t tmpfs leak /run/leak");
      await n3.exec("ip", "link", "add", "leak", "type", "bridge");
      mkdirSync(join((await cgroupsOf(n3))[0], "leak"));
      const leaks = findLeaks(idle[2], await waitFor("an inventory", () => takeInventory(n3)));
      expect(leaks.map((each) => each.split(" grew")[0])).toEqual(
        expect.arrayContaining([
          "mount: /run/leak",
          "link: leak",
          "cgroup: /leak",
          "descriptors: flotillad",
          "memory (MiB): flotillad",
        ]),
      );
    });
  },
);
