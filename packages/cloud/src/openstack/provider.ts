import * as v from "valibot";
import {
  hasSameTags,
  type Provider,
  type Server,
  type ServerRequest,
} from "../providers/provider.js";
import { ProviderError } from "../providers/provider-error.js";
import { createSender } from "./api/http.js";
import { listAll } from "./api/pages.js";
import { decode } from "./api/responses.js";
import { Session } from "./api/session.js";
import { parseCredentials } from "./credentials.js";
import { checkUnresolved, type Resources, resolveResources } from "./resources.js";
import { isGone, NOVA_SERVER, type NovaServer, tagsOf, toMetadata, toServer } from "./servers.js";
import { type OpenStackSettings, parseSettings } from "./settings.js";

/** Nova allows 65,535 characters of Base64. */
const USER_DATA_BYTES_MAX = 49_149;
/** From this microversion, a listing shows the servers of a failed cell instead of omitting them. */
const DOWN_CELLS = { "openstack-api-version": "compute 2.69" };
/** The most faults that one listing looks up. */
const FAULTS_MAX = 10;
const SHOWN = v.object({ server: NOVA_SERVER });
const CREATED = v.object({ server: v.object({ id: v.string() }) });

/** The options of {@link createOpenStackProvider}. */
export interface OpenStackOptions {
  /** {@link OpenStackSettings}. They are checked, so they may come from a record. */
  readonly settings: unknown;
  /** The result of `loadOpenStackCredentials`. */
  readonly credentials: string;
  /** The limit for each HTTP request. Default: 45,000. */
  readonly timeoutMs?: number | undefined;
  /** A clock in milliseconds, for the token's expiry. Default: `Date.now`. */
  readonly now?: (() => number) | undefined;
}

/**
 * Creates a provider for one project of an OpenStack cloud. It caches its token, so keep it between
 * calls. Throws `invalid` if the settings or credentials are malformed.
 */
export function createOpenStackProvider(options: OpenStackOptions): Provider {
  const { timeoutMs = 45_000, now = Date.now } = options;
  const settings = parseSettings(options.settings);
  const credentials = parseCredentials(options.credentials);
  const session = new Session(credentials, createSender(credentials.tls, timeoutMs), now);
  let listHeaders: Readonly<Record<string, string>> | undefined;

  /** A Nova that is too old for a microversion answers 406. */
  async function negotiate(signal: AbortSignal | undefined): Promise<Record<string, string>> {
    const path = "/servers?limit=1";
    const { status } = await session.request(
      {
        service: "compute",
        action: "list servers",
        method: "GET",
        path,
        headers: DOWN_CELLS,
        signal,
      },
      [406],
    );
    return status === 406 ? {} : DOWN_CELLS;
  }

  async function find(
    id: string,
    signal: AbortSignal | undefined,
  ): Promise<NovaServer | undefined> {
    const call = { action: `read the server ${id}`, path: pathOf(id), signal };
    return (await session.find({ ...call, service: "compute" }, SHOWN))?.server;
  }

  return {
    async check({ signal } = {}) {
      const { size } = await resolveResources(session, settings, signal);
      await checkUnresolved(session, settings, signal);
      return size;
    },

    async list({ cluster, pool }, { signal } = {}) {
      listHeaders ??= await negotiate(signal);
      // Nova has no filter for metadata, and any filter would hide a failed cell.
      const collection = { action: "list servers", path: "/servers/detail", key: "servers" };
      const all = await listAll(
        session,
        { ...collection, service: "compute", headers: listHeaders, signal },
        NOVA_SERVER,
      );
      const servers: Server[] = [];
      let lookups = 0;
      for (const server of new Map(all.map((each) => [each.id, each])).values()) {
        checkComplete("list servers", server);
        const tags = tagsOf(server);
        if (tags?.cluster !== cluster || tags.pool !== pool || isGone(server)) continue;
        // Listings lack the fault of a server that found no host. The list is valid without it.
        const isLookedUp = server.status === "ERROR" && !server.fault && lookups++ < FAULTS_MAX;
        const shown = isLookedUp ? await find(server.id, signal).catch(() => undefined) : undefined;
        servers.push(toServer(shown ?? server, tags, (text) => session.clean(text)));
      }
      return servers;
    },

    async create(request, { signal } = {}) {
      const action = `create the server ${request.name}`;
      if (Buffer.byteLength(request.userData) > USER_DATA_BYTES_MAX) {
        const reason = `the user data is larger than Nova's ${USER_DATA_BYTES_MAX} bytes`;
        throw new ProviderError("invalid", `cannot ${action}: ${reason}`);
      }
      const body = bodyOf(request, settings, await resolveResources(session, settings, signal));
      // Nova has no idempotency key, so a request without an answer is never sent again.
      const call = { action, path: "/servers", body, signal };
      const { json } = await session.request({ ...call, service: "compute", method: "POST" });
      const { id } = decode(action, CREATED, json).server;
      return { id, name: request.name, tags: request.tags, state: "starting" };
    },

    async delete({ id, tags }, { signal } = {}) {
      const action = `delete the server ${id}`;
      const server = await find(id, signal);
      if (server === undefined || isGone(server)) return;
      checkComplete(action, server);
      const actual = tagsOf(server);
      if (actual === undefined || !hasSameTags(actual, tags)) {
        throw new ProviderError("invalid", `cannot ${action}: this pool did not create it`);
      }
      const call = { action, path: pathOf(id), signal };
      await session.request({ ...call, service: "compute", method: "DELETE" }, [404]);
    },
  };
}

function pathOf(id: string): string {
  return `/servers/${encodeURIComponent(id)}`;
}

function checkComplete(action: string, server: NovaServer): void {
  if (server.metadata !== undefined) return;
  throw new ProviderError("unavailable", `cannot ${action}: a cell of the cloud does not answer`);
}

function bodyOf(request: ServerRequest, settings: OpenStackSettings, found: Resources): unknown {
  const { networkIds, securityGroupIds } = found;
  return {
    server: {
      name: request.name,
      flavorRef: found.flavorId,
      imageRef: found.imageId,
      metadata: toMetadata(request.tags),
      user_data: Buffer.from(request.userData).toString("base64"),
      key_name: settings.keyName,
      availability_zone: settings.availabilityZone,
      ...(settings.configDrive === "true" && { config_drive: true }),
      ...(networkIds.length > 0 && { networks: networkIds.map((uuid) => ({ uuid })) }),
      // The field is called "name", but also takes an ID.
      ...(securityGroupIds.length > 0 && {
        security_groups: securityGroupIds.map((name) => ({ name })),
      }),
    },
  };
}
