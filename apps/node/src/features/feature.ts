import type { Finding, TlsOptions } from "@flotilla/client";
import type { Capability } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { PreparationHook } from "@flotilla/supervisor";
import type { Logger } from "pino";
import type { MachineUnits } from "../agent/machine-units.js";
import type { MachinePresence } from "../agent/presence/machine-presence.js";
import type { AheadHook } from "../agent/stops/prepare-ahead.js";
import type { ProxyDrain } from "../agent/traffic/leaving-units.js";
import type { MachineUnderlay } from "../agent/underlay/machine-underlay.js";
import type { ApiServer } from "../api/api-server.js";
import type { SnapshotWatch } from "../api/auth/snapshot-watch.js";
import type { Checks } from "../api/doctor/checks.js";
import type { EventSources } from "../api/events/cluster-event.js";
import type { FollowerRules } from "../api/feed/feed-records.js";
import type { Peers } from "../api/peers.js";
import type { Router } from "../api/router.js";
import type { UnitExtension } from "../api/unit-extension.js";
import type { DataDirectory } from "../config/data-directory.js";
import type { Config } from "../config/options.js";
import type { Engine } from "../engine/engine.js";
import type { FetchImages } from "../engine/replacements/image-fetches.js";
import type { Successors } from "../engine/replacements/successors.js";
import type { RolloutGate } from "../engine/rollouts/gate.js";
import type { DataAdvice } from "../state/data/data-advice.js";
import type { RegistryKeys } from "../state/keys.js";
import type { RecordKind } from "../state/kinds/kind.js";
import type { ClusterPlanner } from "../state/placement/cluster-planner.js";
import type { PlacementConstraint } from "../state/placement/placement-constraint.js";
import type { MachineRecord } from "../state/records.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { UnitResolver } from "../state/units/unit-resolver.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { Registry } from "../state/writes/registry.js";
import type { DaemonStore } from "../store/daemon-store.js";
import type { NodeStore } from "../store/node-store.js";
import type { Contributed, Contribution } from "./contributions.js";

/** The parts of the daemon that exist before the machine registers. The view is still empty. */
export interface FeatureContext {
  readonly config: Config;
  readonly directory: DataDirectory;
  readonly member: NodeStore;
  readonly store: KeyValue;
  /** How `store` was adapted to an external etcd, and the writes that it has refused. */
  readonly adapted: DaemonStore;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  /** A controller asks it before it stops a unit that is to run again. */
  readonly successors: Successors;
  readonly registry: Registry;
  readonly peers: Peers;
  /** Reports the snapshots that clients take of this machine's store member. */
  readonly snapshots: Pick<SnapshotWatch, "observe">;
  /** Absent unless the machine ran `flotillad init` or `join`. It is up before the store. */
  readonly underlay?: MachineUnderlay | undefined;
  readonly machineId: string;
  readonly log: Logger;
}

/** Names the settings and data that need a capability, such as `pool edge`. Undefined if no feature knows it. */
export type CapabilityUsers = (capability: string, view: ClusterView) => string[] | undefined;

/** The parts of the daemon that exist once it is up. */
export interface RunningParts {
  readonly api: ApiServer;
  readonly router: Router;
  readonly presence: MachinePresence;
  readonly units: MachineUnits;
  /** The resolvers of all features. */
  readonly resolvers: readonly UnitResolver[];
  /** The advice of all features. */
  readonly advice: DataAdvice;
  /** Asks all features. */
  readonly capabilityUsers: CapabilityUsers;
  /** Runs all checks of `flotilla doctor`. It may be called once all features have started. */
  readonly diagnose: (signal: AbortSignal) => Promise<readonly Finding[]>;
  /** Absent on a machine that never leads. */
  readonly engine: Engine | undefined;
}

/** The contributions of an open feature. */
export interface Feature {
  /** Advertised in the machine's record. */
  readonly capabilities?: readonly (Capability | `cdi/${string}` | `parent.${string}`)[];
  /** Describes how the machine runs containers, in its record. */
  readonly containerHost?: MachineRecord["containerHost"];
  /** The version of the release that the daemon runs, if that is not its package's. */
  readonly version?: string | undefined;
  readonly hooks?: readonly PreparationHook[];
  /** The part of its hooks' work that can be done while the unit's old run still serves. */
  readonly aheadHook?: AheadHook;
  readonly resolver?: UnitResolver;
  readonly advice?: DataAdvice;
  /** Findings for `flotilla doctor`. The checks run only after `start`. */
  readonly checks?: Checks;
  /** Returns lines for `/metrics`, in Prometheus's text format. */
  readonly metrics?: (() => Promise<string>) | undefined;
  readonly events?: EventSources;
  readonly unitRoutes?: UnitExtension;
  readonly rolloutGate?: RolloutGate;
  /** Only the feature that provides images has it. */
  readonly fetchImages?: FetchImages;
  /** Values for the extension points of the features that it needs. */
  readonly contributions?: readonly Contribution[];
  /** Makes a unit wait, before it stops, until a proxy has dropped it, or until it has drained as a proxy. */
  readonly proxyDrain?: ProxyDrain;
  /** Runs once the store answers, before the machine registers. If it rejects, the daemon exits. */
  beforeRegister?(tls: TlsOptions | undefined, signal: AbortSignal): Promise<void>;
  /** Runs before a planned stop of a unit, to write records that its placement depends on. It never rejects. */
  beforeUnitStop?(unit: string): Promise<void>;
  /** Runs on the leader before each plan, to write records that the plan depends on. */
  beforePlan?(leadership: number): Promise<void>;
  /** Adds routes, controllers and background tasks. */
  start?(parts: RunningParts): void;
  /** Runs before a handover, which lasts `seconds`. It must be quick and never reject. */
  beforeHandOver?(seconds: number): Promise<void>;
  /** Runs in a shutdown once the units have left, while the API and the store are open. */
  beforeShutdown?(): Promise<void>;
  /** Called after the units were stopped or handed over, while the store is still open. */
  close?(): Promise<void>;
}

/** A part of the daemon beyond the core. Each folder of `features/` exports one from its index.ts. */
export interface FeatureDefinition<Opened extends Feature = Feature, Needs = unknown> {
  readonly name: string;
  /** The store checks workers' writes before any feature is open, so kinds are declared here. */
  readonly kinds?: Readonly<Record<string, RecordKind>>;
  /** Makes workers follow records of other kinds that this feature reads on them. */
  readonly followers?: FollowerRules;
  readonly constraint?: PlacementConstraint;
  /**
   * By capability: names what would stop working under a release without it, so that `update rollback`
   * can refuse. Units need no entry, because their files list the capabilities that they require.
   */
  readonly capabilityUsers?: Readonly<Partial<Record<Capability, (view: ClusterView) => string[]>>>;
  /** All features that it imports. They are opened earlier and closed later, and `open` receives them. */
  readonly needs?: {
    readonly [K in keyof Needs]: FeatureDefinition<Needs[K] & Feature>;
  } & Readonly<Record<string, FeatureDefinition>>;
  /** Must be quick, because the machine registers only afterwards. */
  open(context: FeatureContext, needs: Needs, contributed: Contributed): Promise<Opened>;
}
