import { unitStatus } from "../../agent/host/unit-status.js";
import { PassLoop } from "../../pass-loop.js";
import { type Contributed, ExtensionPoint } from "../contributions.js";
import type { Feature, FeatureContext, FeatureDefinition, RunningParts } from "../feature.js";
import { clusterKeyPath } from "./cluster-key.js";
import { SecretController } from "./controller/secret-controller.js";
import { Delivery, type ValueConsumer } from "./delivery.js";
import { keyFindings } from "./findings.js";
import { SecretHook } from "./hook.js";
import { KeyRing } from "./key-ring.js";
import { findTmpfs, MemoryDirectory } from "./memory-directory.js";
import { SECRET_KINDS } from "./records.js";
import { secretResolver } from "./references.js";
import { KeyRotation } from "./rotation/key-rotation.js";
import { askThrough, secretPeerRoutes } from "./routes/peer-routes.js";
import { secretRoutes } from "./routes/secret-routes.js";
import type { Sealer } from "./sealer.js";
import { secretClaims } from "./usage.js";
import { type VariableSet, variablesOf } from "./variables.js";
import { type RemovalGuard, type ValueGuard, Vault } from "./vault.js";

export {
  type ClusterKey,
  clusterKeyPath,
  parseClusterKey,
  readClusterKeys,
} from "./cluster-key.js";
export { KeyFiles } from "./key-files.js";
export { currentKeyId, keyHolders, retiredKeyIds } from "./managers.js";
export { findTmpfs } from "./memory-directory.js";
export { referencesOf } from "./references.js";
export { type Sealer, sealWith, unsealWith } from "./sealer.js";
export { currentVersion, referenceOf, usesOf, valueId } from "./usage.js";
export { variableSetsOf } from "./variables.js";
export { noNewUses, removalOps, type ValueGuard, type Vault, valueKey } from "./vault.js";

/** How soon values that no unit on this machine needs are deleted from tmpfs. */
const PRUNE_MS = 2_000;

/** The values that machines may fetch besides those of their units. */
export const SECRET_CONSUMERS: ExtensionPoint<ValueConsumer> = new ExtensionPoint();
/** The checks that every removal of a secret or config file must pass, even a forced one. */
export const SECRET_REMOVAL_GUARDS: ExtensionPoint<RemovalGuard> = new ExtensionPoint();
/** The checks that every new value of a secret or config file must pass. */
export const SECRET_VALUE_GUARDS: ExtensionPoint<ValueGuard> = new ExtensionPoint();

/** The services that secrets offer to other features. */
export interface Secrets extends Feature {
  /** Encrypts and decrypts with the cluster key. */
  readonly sealer: Sealer;
  readonly vault: Vault;
  readonly delivery: Delivery;
  /** Returns names and values. A worker gets only the sets that its units or consumers need. */
  readVariables(set: VariableSet, signal: AbortSignal): Promise<[string, string][]>;
  /** Returns the text of the cluster key and the retired ones. Only a manager can. */
  exportKey(): Promise<string>;
}

/** Secrets and config files. */
export const secretsFeature: FeatureDefinition<Secrets> = {
  name: "secrets",
  kinds: SECRET_KINDS,
  constraint: { references: secretClaims },
  capabilityUsers: {
    secrets: ({ records }) => [
      ...[...records.secret.keys()].map((name) => `secret ${name}`),
      ...[...records.config.keys()].map((name) => `config ${name}`),
    ],
  },
  open: openSecrets,
};

async function openSecrets(
  context: FeatureContext,
  _needs: unknown,
  contributed: Contributed,
): Promise<Secrets> {
  const { store, keys, view, models, planner, peers, machineId } = context;
  const log = context.log.child({ part: "secrets" });
  let running: RunningParts | undefined;
  let pruning: PassLoop | undefined;
  let rotation: KeyRotation | undefined;
  const lease = (): bigint | undefined => running?.presence.lease;
  const ring = createRing(context);
  const removalGuards = contributed.to(SECRET_REMOVAL_GUARDS);
  const valueGuards = contributed.to(SECRET_VALUE_GUARDS);
  const consumers = contributed.to(SECRET_CONSUMERS);
  const vault = new Vault({ store, keys, view, sealer: ring, removalGuards, valueGuards });
  const delivery = new Delivery({
    store,
    keys,
    view,
    models,
    planner,
    machineId,
    ring,
    vault,
    ask: askThrough(peers),
    lease,
    consumers,
  });
  const tmpfs = findTmpfs();
  if (tmpfs === undefined)
    log.warn("no tmpfs on /run or /dev/shm: units with secrets run elsewhere");
  const memory = new MemoryDirectory(tmpfs, machineId);
  const hook = new SecretHook({ memory, fetch: (id, signal) => delivery.fetch(id, signal) });

  /** A unit that is up keeps its files even before its hook has adopted it. */
  function isUp(unit: string): boolean {
    if (hook.active.has(unit)) return true;
    const state = running && unitStatus(running.units.supervisor, unit)?.active;
    return state !== undefined && state !== "inactive" && state !== "failed";
  }

  async function prune(): Promise<void> {
    await memory.prune("units", isUp);
    // A machine whose lease expired still runs its units, and needs their values to restart them.
    if (!view.machines.has(machineId) || !view.canReadAll()) return;
    let needed: Set<string> | undefined;
    await memory.prune("values", (id) => {
      needed ??= delivery.neededOn(machineId);
      return needed.has(id);
    });
  }

  /** The cache keeps a value available without a quorum. */
  async function readValue(id: string, signal: AbortSignal): Promise<Uint8Array> {
    const cached = await memory.read(id);
    if (cached !== undefined) return cached;
    const value = await delivery.fetch(id, signal);
    await memory.write(id, value);
    // No unit on this machine may need it.
    pruning?.resume();
    return value;
  }

  return {
    sealer: ring,
    vault,
    delivery,
    readVariables: async (set, signal) => variablesOf(set, await readValue(set.id, signal)),
    exportKey: () => ring.export(),
    capabilities: tmpfs === undefined ? [] : ["secrets"],
    hooks: [hook],
    aheadHook: { prepare: (request) => hook.prepareAhead(request) },
    checks: { cluster: () => keyFindings(view) },
    resolver: secretResolver(view),
    start(parts) {
      running = parts;
      const { engine, resolvers } = parts;
      ring.start(lease);
      rotation = new KeyRotation({ store, keys, view, machineId, ring, log });
      secretRoutes(parts.router, { view, vault, ring, rotation, resolvers });
      secretPeerRoutes(parts.router, { view, ring, delivery });
      engine?.addController("secrets", new SecretController({ store, keys, view, resolvers, log }));
      pruning = new PassLoop({
        task: "delete unused secrets from tmpfs",
        pass: prune,
        intervalMs: PRUNE_MS,
        log,
        rest: { when: () => true, until: [view, parts.units.supervisor] },
      });
    },
    async close() {
      await Promise.all([rotation, ring, pruning].map((part) => part?.[Symbol.asyncDispose]()));
      if (running === undefined) return;
      // Units that were handed over to the next daemon are still up.
      if ((await memory.prune("units", isUp)) + hook.active.size === 0) await memory.remove();
    },
  };
}

function createRing(context: FeatureContext): KeyRing {
  const { config, directory, member, store, keys, view, peers, machineId, log } = context;
  const external = config.engine && !member.isWorker ? "engine" : "worker";
  return new KeyRing({
    store,
    keys,
    view,
    machineId,
    file: clusterKeyPath(directory.path),
    role: config.store === "embedded" ? "member" : external,
    memberCount: () => member.describe().members.length,
    ask: askThrough(peers),
    log: log.child({ part: "secrets" }),
  });
}
