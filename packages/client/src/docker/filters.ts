import { type DockerDetails, familiarImage } from "./details.js";
import { networkId } from "./networks.js";

const shortest = (image: string): string => familiarImage(image).replace(/:latest$/, "");

/** Docker's filters for containers that test one value. `name` and `label` apply to other objects too. */
export const CONTAINER_FILTERS: Readonly<
  Record<
    "ancestor" | "exited" | "health" | "id" | "network" | "status" | "volume",
    (container: DockerDetails, value: string) => boolean
  >
> = {
  ancestor: ({ imageName, digest }, value) =>
    shortest(imageName) === shortest(value) || digest === value,
  exited: ({ exitCode }, value) => `${exitCode}` === value,
  health: ({ health = "none" }, value) => health === value,
  id: ({ id }, value) => id.startsWith(value),
  network: ({ networks }, value) =>
    networks.some(
      (name) => name === value || (value.length >= 4 && networkId(name).startsWith(value)),
    ),
  status: ({ dockerState }, value) => dockerState === value,
  volume: ({ mounts }, value) =>
    mounts.some(({ source, destination }) => source === value || destination === value),
};
