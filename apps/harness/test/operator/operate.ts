import { Dice } from "../../src/process/dice.js";
import { canBackUp } from "../backups/support.js";
import { hasDisks } from "../network/disk.js";
import { canRunStandby } from "../standby/support.js";
import { checkOthers, observe, settle } from "./invariants.js";
import { Site } from "./site.js";
import * as backups from "./steps/backups.js";
import * as checkpoints from "./steps/checkpoints.js";
import * as faults from "./steps/faults.js";
import * as losses from "./steps/losses.js";
import * as overlaps from "./steps/overlaps.js";
import * as projects from "./steps/projects.js";
import * as volumes from "./steps/volumes.js";

export const canOperate = canBackUp && canRunStandby && hasDisks;

type Step = (site: Site, dice: Dice) => Promise<void>;

/** Each step, and how many of 36 it makes up. A step first does what it depends on, such as `up`. */
const STEPS: Record<string, [Step, number]> = {
  up: [projects.up, 3],
  run: [projects.run, 2],
  down: [projects.down, 1],
  "down-volumes": [projects.downWithVolumes, 1],
  overlap: [overlaps.overlap, 2],
  prune: [checkpoints.prune, 1],
  rollback: [projects.rollback, 1],
  checkpoint: [checkpoints.checkpoint, 1],
  "rollback-data": [checkpoints.rollbackData, 1],
  "rollback-data-fault": [checkpoints.rollbackDataWithFault, 1],
  clash: [projects.clash, 1],
  "copy-directory": [projects.copyDirectory, 1],
  move: [volumes.move, 2],
  drain: [volumes.drain, 1],
  snapshot: [volumes.snapshot, 1],
  "restore-snapshot": [volumes.restoreSnapshot, 2],
  "remove-orphans": [volumes.removeOrphans, 1],
  backup: [backups.backup, 1],
  "failing-dump": [backups.backupWithFailingDump, 1],
  restore: [backups.restore, 3],
  "restore-project": [backups.restoreProject, 1],
  "power-loss": [faults.powerLoss, 1],
  blackout: [faults.blackout, 1],
  partition: [faults.partition, 1],
  "full-disk": [faults.fullDisk, 1],
  promote: [faults.promote, 1],
  "remove-machine": [losses.removeMachine, 1],
  "restore-cluster": [losses.restoreCluster, 1],
};

/** Deals steps from shuffled decks, so that every 36 steps have all kinds. */
function deal(dice: Dice, count: number): string[] {
  const deck = Object.entries(STEPS).flatMap(([name, [, copies]]) => Array(copies).fill(name));
  const decks = Array.from({ length: Math.ceil(count / deck.length) }, () => dice.shuffle(deck));
  return decks.flat().slice(0, count);
}

/** Describes the cluster after a failure. */
async function describe({ console: machine }: Site): Promise<string> {
  const endpoint = `--endpoint=unix://${machine.data}/api.sock`;
  const results = [
    await machine.flotilla(endpoint, "doctor"),
    await machine.flotilla(endpoint, "volume", "ls"),
  ];
  return results.map(({ stdout, stderr }) => stdout + stderr).join("\n");
}

/**
 * Runs steps on a new cluster, and checks the invariants after each. `steps` is a number, or names with
 * commas between them.
 */
export async function operate(seed: number, steps: string): Promise<void> {
  const dice = new Dice(seed);
  const dealer = dice.fork();
  const names = /^\d+$/.test(steps) ? deal(dealer, Number(steps)) : steps.split(",");
  const unknown = names.find((name) => !(name in STEPS));
  if (unknown) throw new Error(`no step is named ${unknown}; use ${Object.keys(STEPS).join(", ")}`);
  await using site = await Site.create();
  try {
    await site.prepare();
    for (const project of site.projects) {
      site.console = dice.pick(site.machines);
      await projects.deploy(site, project, true);
    }
    await settle(site);
    for (const [i, name] of names.entries()) {
      const own = dice.fork();
      site.note(`step ${i + 1}: ${name}`);
      site.console = own.pick(site.machines);
      site.named.clear();
      site.hasLostMachine = false;
      const before = await observe(site);
      await STEPS[name][0](site, own);
      await settle(site);
      await checkOthers(site, before);
    }
  } catch (error) {
    const repeat = `SEED=${seed} STEPS=${steps} npm run operator -w @flotilla/harness`;
    const report = [repeat, site.transcript.join("\n"), await describe(site)];
    throw new Error(report.join("\n\n"), { cause: error });
  }
}
