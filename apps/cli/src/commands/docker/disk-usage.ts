import { projectOfBindVolume } from "@flotilla/internal/compose";
import { listContainers } from "../../containers/names.js";
import { isStopped } from "../../projects/containers.js";
import { dockerSize } from "./formats.js";
import { type Listing, printList } from "./listing.js";
import type { Verb } from "./verb.js";

/** An image, a container or a volume. The size of a container's own changes is not measured. */
interface Item {
  readonly isActive: boolean;
  readonly bytes?: number | undefined;
}

interface Row {
  readonly name: string;
  readonly items: readonly Item[];
}

const bytesOf = (items: readonly Item[]): number =>
  items.reduce((sum, { bytes = 0 }) => sum + bytes, 0);

function sizeText({ items }: Row): string {
  const isKnown = items.length === 0 || items.some(({ bytes }) => bytes !== undefined);
  return isKnown ? dockerSize(bytesOf(items)) : "N/A";
}

function reclaimableText(row: Row): string {
  const [all, idle] = [bytesOf(row.items), bytesOf(row.items.filter((one) => !one.isActive))];
  return all === 0 ? sizeText(row) : `${dockerSize(idle)} (${Math.floor((100 * idle) / all)}%)`;
}

const USAGE: Listing<Row> = {
  columns: {
    Type: "TYPE",
    TotalCount: "TOTAL",
    Active: "ACTIVE",
    Size: "SIZE",
    Reclaimable: "RECLAIMABLE",
  },
  fields: {
    Type: ({ name }) => name,
    TotalCount: ({ items }) => String(items.length),
    Active: ({ items }) => String(items.filter(({ isActive }) => isActive).length),
    Size: sizeText,
    Reclaimable: reclaimableText,
  },
};

/** `flotilla docker system df`. An image counts once, however many machines have it. */
export const df: Verb<{ format?: string }> = async ({ context }, _, options) => {
  const { api } = context;
  const [images, containers, volumes] = await Promise.all([
    api.images.list(),
    listContainers(api),
    api.volumes.list({ sizes: true }),
  ]);
  const units = new Set(containers.map(({ unit }) => unit.name));
  // As in Docker, the data of bind mounts is no volume.
  const own = volumes.filter(({ name }) => projectOfBindVolume(name) === undefined);
  const rows: Row[] = [
    {
      name: "Images",
      items: images.map((image) => ({ isActive: image.units.length > 0, bytes: image.size })),
    },
    { name: "Containers", items: containers.map((one) => ({ isActive: !isStopped(one) })) },
    {
      name: "Local Volumes",
      items: own.map((volume) => ({
        isActive: volume.units.some((unit) => units.has(unit)),
        bytes: volume.sizeBytes,
      })),
    },
  ];
  await printList(context, rows, USAGE, options);
};
