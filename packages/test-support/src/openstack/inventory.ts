import { createHash, randomUUID } from "node:crypto";
import { type Caller, fault, ok, page, type Reply, type Request } from "./http.js";

/** A flavor, image, network or security group. */
export interface Resource {
  readonly id: string;
  readonly name: string;
  readonly [field: string]: unknown;
}

const FLAVOR = {
  disk: 10,
  swap: "",
  rxtx_factor: 1,
  "OS-FLV-EXT-DATA:ephemeral": 0,
  "os-flavor-access:is_public": true,
};
const IMAGE = {
  status: "active",
  visibility: "public",
  disk_format: "raw",
  container_format: "bare",
};

/** The resources that servers refer to, with the read-only parts of Glance and Neutron. */
export class Inventory {
  /** The largest page of any collection. It is small, so that every client has to paginate. */
  pageSize = 2;
  readonly flavors: Resource[] = [
    { id: "1", name: "m1.tiny", vcpus: 1, ram: 512, ...FLAVOR },
    { id: "2", name: "m1.small", vcpus: 1, ram: 2048, ...FLAVOR },
    { id: "3", name: "m1.medium", vcpus: 2, ram: 4096, ...FLAVOR },
  ];
  readonly images: Resource[] = ["debian-12", "flotilla"].map((name) => ({
    id: randomUUID(),
    name,
    ...IMAGE,
    size: 1024,
    min_ram: 0,
    min_disk: 0,
    tags: [],
  }));
  readonly networks: Resource[] = [
    { id: randomUUID(), name: "private", status: "ACTIVE", shared: true, subnets: [randomUUID()] },
  ];
  readonly keyPairs: string[] = ["operator"];
  readonly zones: string[] = ["nova"];

  /** Each project has its own groups with these names. */
  securityGroups(projectId: string): Resource[] {
    return ["default", "flotilla"].map((name) => ({
      id: createHash("md5")
        .update(projectId + name)
        .digest("hex")
        .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
      name,
      project_id: projectId,
      tenant_id: projectId,
    }));
  }

  /** Answers a GET request. The path starts with the service and its version. */
  handle({ url }: Request, path: string, { projectId }: Caller): Reply | undefined {
    if (path === "/compute/v2.1/os-availability-zone") {
      const zones = this.zones.map((zoneName) => ({ zoneName, zoneState: { available: true } }));
      return ok({ availabilityZoneInfo: zones });
    }
    if (/^\/compute\/v2.1\/flavors\/[^/]+\/os-extra_specs$/.test(path))
      return ok({ extra_specs: {} });
    // Nova and the openstack client ask for these.
    if (path === "/image/v2/schemas/image") {
      const fields = Object.keys(this.images[0] ?? {}).map((name) => [name, {}]);
      return ok({ name: "image", properties: Object.fromEntries(fields) });
    }
    if (path.startsWith("/network/v2.0/quotas/")) return ok({ quota: { port: -1 } });
    if (path === "/network/v2.0/ports") return ok({ ports: [] });
    if (path === "/network/v2.0/extensions") return ok({ extensions: [] });
    const keyPairs = this.keyPairs.map((name) => ({ id: name, name }));
    for (const [prefix, key, items] of [
      ["/compute/v2.1/flavors", "flavor", this.flavors],
      ["/compute/v2.1/os-keypairs", "keypair", keyPairs],
      ["/image/v2/images", "image", this.images],
      ["/network/v2.0/networks", "network", this.networks],
      ["/network/v2.0/security-groups", "security_group", this.securityGroups(projectId)],
    ] as const) {
      if (path === prefix || path === `${prefix}/detail`) {
        const query = new URL(url);
        // Glance reads the text before a colon as an operator.
        const [, operator, name] = /^(.*?):(.*)/.exec(url.searchParams.get("name") ?? "") ?? [];
        if (key === "image" && name !== undefined) {
          if (operator !== "eq") return fault(400, "Unable to filter by unknown operator.");
          query.searchParams.set("name", name);
        }
        return page(`${key}s`, filter(items, query), url, this.pageSize);
      }
      if (!path.startsWith(`${prefix}/`)) continue;
      const id = decodeURIComponent(path.slice(prefix.length + 1));
      const item = items.find((each) => each.id === id);
      if (item === undefined) return fault(404, `The ${key} ${id} could not be found.`);
      return ok(key === "image" ? item : { [key]: item });
    }
    return undefined;
  }
}

function filter(items: readonly Resource[], { searchParams }: URL): Resource[] {
  return items.filter(
    (item) =>
      item["os_hidden"] !== true &&
      ["id", "name", "status", "project_id", "tenant_id"].every(
        (key) => !searchParams.has(key) || searchParams.getAll(key).includes(String(item[key])),
      ),
  );
}
