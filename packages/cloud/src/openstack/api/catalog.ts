import { ProviderError } from "../../providers/provider-error.js";
import { type Credentials, isServiceUrl, type ServiceType } from "../credentials.js";
import type { CatalogEntry } from "./keystone.js";
import { clean } from "./responses.js";

const VERSIONS: Readonly<Record<ServiceType, string>> = {
  compute: "v2.1",
  image: "v2",
  network: "v2.0",
};

/** The versioned base URL of a service, without a final slash. Throws `invalid`. */
export function serviceUrl(
  type: ServiceType,
  catalog: readonly CatalogEntry[],
  credentials: Credentials,
): string {
  const url = credentials.services[type].url ?? fromCatalog(type, catalog, credentials);
  const base = url.replace(/\/+$/, "");
  // Catalogs have URLs with and without a version. Nova's may also end with the project's ID.
  const hasVersion = /\/v2(\.\d+)?(\/[^/]+)?$/.test(new URL(base).pathname);
  return hasVersion ? base : `${base}/${VERSIONS[type]}`;
}

function fromCatalog(
  type: ServiceType,
  catalog: readonly CatalogEntry[],
  { region, services }: Credentials,
): string {
  const all = catalog
    .filter((entry) => entry.type === type)
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ url }) => isServiceUrl(url))
    .map((endpoint) => ({ ...endpoint, region: endpoint.region_id ?? endpoint.region ?? "" }));
  const wanted = services[type].interface;
  const matching = all.filter(
    (endpoint) => endpoint.interface === wanted && endpoint.region === (region ?? endpoint.region),
  );
  const list = (names: string[]) => clean([...new Set(names)].sort().join(", "), []);
  if (matching[0] === undefined) {
    const place = region === undefined ? "" : ` in the region ${region}`;
    const others = list(all.map((endpoint) => `${endpoint.interface} in ${endpoint.region}`));
    throw new ProviderError("invalid", `the catalog has no ${wanted} ${type} endpoint${place}`, {
      hint: others ? `it has: ${others}` : `set ${type}_endpoint_override in clouds.yaml`,
    });
  }
  // The catalog's order can change, and a pool would then lose sight of its servers.
  if (matching.some((endpoint) => endpoint.region !== matching[0]?.region)) {
    throw new ProviderError("invalid", "the cloud has several regions", {
      hint: `set region_name or OS_REGION_NAME to one of: ${list(matching.map((each) => each.region))}`,
    });
  }
  return matching[0].url;
}
