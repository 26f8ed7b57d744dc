import { type Caller, fault, type Reply, type Request } from "./http.js";
import type { Inventory, Resource } from "./inventory.js";

const FIELDS = new Set([
  "name",
  "flavorRef",
  "imageRef",
  "metadata",
  "user_data",
  "key_name",
  "config_drive",
  "networks",
  "security_groups",
  "availability_zone",
  "min_count",
  "max_count",
]);

/** The error with which Nova would refuse to create this server, if any. */
export function refusalOf(
  server: Request["body"],
  inventory: Inventory,
  { projectId }: Caller,
): Reply | undefined {
  const has = (items: readonly Resource[], id: unknown) => items.some((item) => item.id === id);
  const groups = inventory.securityGroups(projectId).flatMap(({ id, name }) => [id, name]);
  const userData = server.user_data ?? "";
  const checks: [boolean, string][] = [
    [Object.keys(server).every((key) => FIELDS.has(key)), "Additional properties are not allowed."],
    [/^.{1,255}$/.test(server.name ?? ""), "Invalid input for field/attribute name."],
    [
      userData.length <= 65_535 && Buffer.from(userData, "base64").toString("base64") === userData,
      `Invalid input for field/attribute user_data. Value: ${userData}.`,
    ],
    [
      Object.entries(server.metadata ?? {}).every(
        ([key, value]) => /^[\w:. -]{1,255}$/.test(key) && typeof value === "string",
      ),
      "Invalid input for field/attribute metadata.",
    ],
    [has(inventory.flavors, server.flavorRef), `Flavor ${server.flavorRef} could not be found.`],
    [has(inventory.images, server.imageRef), "Can not find requested image"],
    [[undefined, ...inventory.keyPairs].includes(server.key_name), "Invalid key_name provided."],
    [
      [undefined, ...inventory.zones].includes(server.availability_zone),
      "The requested availability zone is not available",
    ],
    [
      (server.security_groups ?? []).every(({ name }: Resource) => groups.includes(name)),
      "Security group not found.",
    ],
    [
      (server.networks ?? []).every(({ uuid }: Resource) => has(inventory.networks, uuid)),
      "Network could not be found.",
    ],
  ];
  const failed = checks.find(([isValid]) => !isValid);
  if (failed !== undefined) return fault(400, failed[1]);
  return !server.networks?.length && inventory.networks.length > 1
    ? fault(409, "Multiple possible networks found, use a Network ID to be more specific.")
    : undefined;
}
