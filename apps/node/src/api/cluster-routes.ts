import { createRequire } from "node:module";
import type { ClusterInfo, MachineCapacity, MachineInfo, ServiceInfo } from "@flotilla/client";
import { resolve } from "@flotilla/discovery";
import type { KeyValue } from "@flotilla/kv";
import * as v from "valibot";
import { NodeError } from "../errors.js";
import { outsideAddressOf } from "../state/membership/distant.js";
import type { MachineRecord } from "../state/records.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { Registry } from "../state/writes/registry.js";
import { checked } from "./checked.js";
import { sendJson } from "./http-errors.js";
import { type Router, readJson } from "./router.js";

export interface ClusterRoutesOptions {
  readonly store: KeyValue;
  readonly view: ClusterView;
  readonly registry: Registry;
  readonly domain: string;
  readonly cluster: () => ClusterInfo;
  /** Lets the CLI on this machine reach the store with the machine's own rights. */
  readonly storeFiles?: ClusterInfo["store"]["tlsFiles"];
  readonly metrics: () => Promise<string>;
  /** Names of the services that units declare. */
  readonly serviceNames: () => readonly string[];
}

const AvailabilitySchema = v.strictObject({
  availability: v.picklist(["active", "cordoned", "draining"]),
  atOnce: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1)), 1),
});

/** Registers the routes for the cluster, its machines and its services. */
export function clusterRoutes(router: Router, options: ClusterRoutesOptions): void {
  const { view, store, domain } = options;
  const endpoints = async (service: string): Promise<ServiceInfo> => {
    const found = await resolve(store, service, { domain });
    return {
      service,
      endpoints: found.map(({ id, host, port, config }) => ({
        id,
        host,
        port,
        ...(config && { config }),
      })),
    };
  };
  router
    .on("GET /metrics", async ({ response }) => {
      const text = await options.metrics();
      response.writeHead(200, { "content-type": "text/plain; version=0.0.4" }).end(text);
    })
    .on("GET /flotilla/v1/openapi.json", ({ response }) => {
      sendJson(response, 200, createRequire(import.meta.url)("@flotilla/client/openapi.json"));
    })
    .on("GET /flotilla/v1/cluster", ({ response, caller }) => {
      const cluster = options.cluster();
      const tlsFiles = caller.kind === "local" ? options.storeFiles : undefined;
      sendJson(response, 200, {
        ...cluster,
        store: { ...cluster.store, ...(tlsFiles && { tlsFiles }) },
      });
    })
    .on("GET /flotilla/v1/machines", ({ response }) => {
      const machines: MachineInfo[] = [...view.machines.values()]
        .map(({ value }) => {
          const { id, name, ip, metadata, api, version, availability = "active" } = value;
          const capacity = capacityOf(value);
          const { architecture, capabilities = [] } = value;
          const outsideAddress = outsideAddressOf(view, id);
          const facts = {
            ...(architecture === undefined ? {} : { architecture }),
            ...(value.distant && { distant: true as const }),
            ...(outsideAddress && { outsideAddress }),
            capabilities,
          };
          return { id, name, ip, metadata, api, version, availability, capacity, ...facts };
        })
        .sort((a, b) => (a.id < b.id ? -1 : 1));
      sendJson(response, 200, machines);
    })
    .on("PUT /flotilla/v1/machines/:id/availability", async (call) => {
      const id = call.parameters["id"] ?? "";
      if (!view.machines.has(id)) throw new NodeError("not-found", `there is no machine ${id}`);
      const { availability, atOnce } = checked(AvailabilitySchema, await readJson(call.request));
      await options.registry.setAvailability(id, availability, atOnce);
      call.response.writeHead(204).end();
    })
    .on("GET /flotilla/v1/services", async ({ response }) => {
      const names = options.serviceNames();
      sendJson(response, 200, await Promise.all(names.map(endpoints)));
    })
    .on("GET /flotilla/v1/services/:name", async ({ response, parameters }) => {
      const service = parameters["name"] ?? "";
      const info = await endpoints(service);
      if (info.endpoints.length === 0) {
        throw new NodeError("not-found", `no endpoint of service "${service}" is registered`, {
          hint: "a running unit is registered if it has Service= and Port= in [X-Flotilla]",
        });
      }
      sendJson(response, 200, info);
    });
}

function capacityOf({ capacity = {} }: MachineRecord): MachineCapacity {
  const { cpu, memory, tasks } = capacity;
  return {
    ...(cpu === undefined ? {} : { cpus: cpu / 1_000 }),
    ...(memory === undefined ? {} : { memoryBytes: memory }),
    ...(tasks === undefined ? {} : { tasks }),
  };
}
