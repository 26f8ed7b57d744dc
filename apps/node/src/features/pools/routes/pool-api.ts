import { randomBytes } from "node:crypto";
import type { PoolInfo } from "@flotilla/client";
import { CloudError } from "@flotilla/cloud";
import { ProviderError } from "@flotilla/cloud/providers";
import { hasCapability } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import { isLoopback } from "../../../address.js";
import { NodeError } from "../../../errors.js";
import { limited } from "../../../limited.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { managersOf } from "../../../state/membership/member-table.js";
import { knownMembers } from "../../../state/membership/member-view.js";
import { encodeRecord } from "../../../state/records.js";
import type { Versioned } from "../../../state/view/cluster-view.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import type { Vault } from "../../secrets/index.js";
import { observeMachines } from "../observe.js";
import { createProvider, PROVIDER_CALL_MS, readCredentials } from "../providers.js";
import type { Pool } from "../record-helpers.js";
import { checkUserData } from "../user-data.js";
import { type PoolSources, poolInfo } from "./pool-info.js";
import {
  checkLimits,
  checkPoolName,
  type PoolSettings,
  parsePutPool,
  parsePutPoolSize,
} from "./schemas.js";

const POOLS_MAX = 32;
const REPLACE_HINT = "create a new pool, and then remove this one";

/** The parts of the daemon that a {@link PoolApi} uses. */
export interface PoolApiOptions extends PoolSources {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly vault: Vault;
  readonly clusterId: string;
  /** The fingerprint of the cluster's CA. Throws if the cluster has none. */
  readonly fingerprint: () => string;
}

/** The requests that list and change pools. The leader's controller does the rest. */
export class PoolApi {
  readonly #options: PoolApiOptions;

  constructor(options: PoolApiOptions) {
    this.#options = options;
  }

  list(): PoolInfo[] {
    return [...this.#options.view.records.pool]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, { value }]) => poolInfo(name, value, this.#options));
  }

  async create(name: string, body: unknown, signal: AbortSignal): Promise<PoolInfo> {
    const { view, models, vault } = this.#options;
    checkPoolName(name);
    const known = await this.#find(name);
    const { credentials, replace, ...settings } = parsePutPool(body, known?.value);
    const clusterTag = known?.value.clusterTag ?? this.#clusterTag();
    this.#checkCluster(settings.provider);
    if (known !== undefined) checkReplacement(name, known.value, settings, replace);
    else if (view.records.pool.size >= POOLS_MAX) {
      throw conflict(`a cluster has at most ${POOLS_MAX} pools`, "remove another pool first");
    }
    const servers = observeMachines(name, view, models).flatMap(({ record, live }) =>
      live === undefined || record.state === "deleting" ? [] : (record.server ?? []),
    );
    const used = credentials ?? (known && (await this.#credentialsOf(known.value)));
    const request = { ...settings, clusterTag, credentials: used };
    const size = await checkWithProvider(name, request, servers, signal);
    const generation = randomBytes(4).toString("hex");
    // The suffix keeps it from overwriting a user's secret, or that of a concurrent request.
    const secret = known?.value.secret ?? `pool-${name}-${generation}`;
    const pool: Pool = {
      ...settings,
      ...(used !== undefined && { secret }),
      clusterTag,
      generation,
      size,
    };
    if (credentials !== undefined) await vault.set("secret", secret, Buffer.from(credentials));
    if (await this.#write(name, pool, known)) return poolInfo(name, pool, this.#options);
    if (credentials !== undefined && !known) await vault.remove("secret", secret, true);
    throw changedMeanwhile(name);
  }

  async scale(name: string, body: unknown): Promise<PoolInfo> {
    const limits = parsePutPoolSize(body);
    const known = await this.#get(name);
    if (known.value.removing) throw beingRemoved(name);
    const pool = { ...known.value, ...limits };
    checkLimits(pool);
    if (!(await this.#write(name, pool, known))) throw changedMeanwhile(name);
    return poolInfo(name, pool, this.#options);
  }

  async remove(name: string, keepServers: boolean): Promise<void> {
    const { view, models } = this.#options;
    const known = await this.#get(name);
    const kept = observeMachines(name, view, models).find(({ protection }) => protection);
    if (kept !== undefined && !keepServers) {
      throw conflict(
        `cannot remove the pool ${name}: ${kept.name} must be kept because ${kept.protection}`,
        "demote it or move its data first, or keep all servers with --keep-servers",
      );
    }
    if (known.value.removing === "keep-servers") return;
    const removing = keepServers ? "keep-servers" : "delete-servers";
    if (!(await this.#write(name, { ...known.value, removing }, known))) {
      throw changedMeanwhile(name);
    }
  }

  #credentialsOf(pool: Pool): Promise<string | undefined> {
    const { view, vault } = this.#options;
    return readCredentials(pool, view, vault).catch((cause: ProviderError) => {
      const { message, hint } = cause;
      throw new NodeError("bad-request", message, { ...(hint && { hint }), cause });
    });
  }

  /** Two tenants may choose the same cluster ID, but their CAs differ. */
  #clusterTag(): string {
    const { clusterId, fingerprint } = this.#options;
    const id = clusterId.toLowerCase().replaceAll(/[^a-z0-9]/g, "-");
    return `${id.slice(0, 23)}-${fingerprint().slice(0, 16)}`;
  }

  #checkCluster(provider: string): void {
    const { view } = this.#options;
    for (const [id, { name, ip }] of managersOf(knownMembers(view))) {
      const live = view.machines.get(id)?.value;
      if (live !== undefined && !hasCapability(live, "pools")) {
        throw conflict(`the manager ${name} does not support pools`, `upgrade ${name} first`);
      }
      if (provider === "local" && isLoopback(ip)) {
        throw conflict(
          `machines in network namespaces cannot reach the manager ${name} at ${ip}`,
          "create the cluster with a --public-ip that is not a loopback address",
        );
      }
    }
  }

  async #find(name: string): Promise<Versioned<Pool> | undefined> {
    const { view } = this.#options;
    await view.refresh();
    if (!view.isUnreadable("pool", name)) return view.records.pool.get(name);
    throw conflict(`the record of the pool ${name} cannot be read`, "upgrade this manager");
  }

  async #get(name: string): Promise<Versioned<Pool>> {
    const known = await this.#find(name);
    if (known !== undefined) return known;
    throw new NodeError("not-found", `there is no pool ${name}`, {
      hint: "flotilla pool ls lists them",
    });
  }

  async #write(name: string, pool: Pool, known: Versioned<Pool> | undefined): Promise<boolean> {
    const { store, keys, view } = this.#options;
    const key = keys.of("pool", name);
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(key, known?.modRevision ?? 0)],
      success: [putOp(key, encodeRecord("pool", pool))],
    });
    await view.reaches(revision);
    return succeeded;
  }
}

function checkReplacement(name: string, known: Pool, next: PoolSettings, replace?: boolean): void {
  if (known.removing === "keep-servers") throw beingRemoved(name);
  if (!replace) {
    const hint = "flotilla pool scale changes its limits, and --replace its other settings";
    throw conflict(`the pool ${name} already exists`, hint);
  }
  if (known.provider === next.provider) return;
  throw conflict(`cannot move the pool ${name} to another provider`, REPLACE_HINT);
}

/** Returns the size of a server. The provider must list the servers that the pool already has. */
async function checkWithProvider(
  name: string,
  pool: PoolSettings & { readonly clusterTag: string; readonly credentials: string | undefined },
  servers: readonly string[],
  cancel: AbortSignal,
): Promise<Pool["size"]> {
  try {
    checkUserData(name, pool);
    const provider = await createProvider(pool.provider, pool);
    const options = { signal: limited(cancel, PROVIDER_CALL_MS) };
    const size = await provider.check(options);
    const listed = await provider.list({ cluster: pool.clusterTag, pool: name }, options);
    const lost = servers.find((server) => !listed.some(({ id }) => id === server));
    if (lost === undefined) return { cpu: Math.floor(size.cpus * 1_000), memory: size.memoryBytes };
    throw conflict(
      `with these settings, the provider does not list the server ${lost}`,
      REPLACE_HINT,
    );
  } catch (cause) {
    if (!ProviderError.is(cause) && !CloudError.is(cause)) throw cause;
    const isTransient = cause.code === "unavailable" || cause.code === "rate-limit";
    const message = `cannot create the pool ${name}: ${cause.message}`;
    const options = { cause, ...(cause.hint !== undefined && { hint: cause.hint }) };
    throw new NodeError(isTransient ? "failed" : "bad-request", message, options);
  }
}

function beingRemoved(name: string): NodeError {
  return conflict(`the pool ${name} is being removed`, "flotilla pool ls shows its progress");
}

function changedMeanwhile(name: string): NodeError {
  return conflict(`the pool ${name} was changed concurrently`, "check its state and try again");
}

function conflict(message: string, hint: string): NodeError {
  return new NodeError("pool-conflict", message, { hint });
}
