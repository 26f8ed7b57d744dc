import type { ImageHistoryEntry, ImageInfo } from "@flotilla/client";
import { tryParseReference } from "@flotilla/image/reference";
import type { Context } from "../../command-context.js";
import { familiar } from "../../images/image-names.js";
import { showJson } from "../../output/output.js";
import { printable } from "../../output/printable.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { shortDigest } from "../../output/short-digest.js";
import { ago, bytes } from "../../output/times.js";

/** Options of `image ls`. */
export interface ListOptions {
  readonly quiet?: boolean;
  readonly fields: string;
}

type Row = ImageInfo & { readonly tag: string | undefined };

const COMMAND_WIDTH = 60;

const age = (createdAt: number | undefined): string =>
  createdAt === undefined ? "" : `${ago(Date.now() - createdAt)} ago`;

const IMAGE_COLUMNS: Columns<Row> = {
  image: ({ tag }) => (tag === undefined ? "<none>" : familiar(tag)),
  digest: ({ digest }, full) => (full ? digest : shortDigest(digest)),
  platform: ({ platforms }, full) => {
    const isCut = !full && platforms.length > 2;
    return printable(isCut ? `${platforms[0]} +${platforms.length - 1}` : platforms.join(","));
  },
  size: ({ size }) => bytes(size),
  created: ({ createdAt }) => age(createdAt),
  copies: ({ machines }) => String(machines.length),
  machines: ({ machines }, full) => machines.map((id) => (full ? id : id.slice(0, 8))).join(","),
  units: ({ units }, full) => (full ? units.join(",") : String(units.length)),
};

const HISTORY_COLUMNS: Columns<ImageHistoryEntry> = {
  created: ({ createdAt }) => age(createdAt),
  size: ({ size }) => bytes(size),
  command: ({ createdBy }, full) => {
    const text = printable(createdBy.replaceAll(/\s+/g, " "));
    return full || text.length <= COMMAND_WIDTH ? text : `${text.slice(0, COMMAND_WIDTH - 1)}…`;
  },
  comment: ({ comment }) => printable(comment),
};

/** Returns true if a tag has this name. A name without a tag matches all tags of the repository. */
function matches(tag: string, name: string): boolean {
  const [own, wanted] = [tryParseReference(tag), tryParseReference(name)];
  if (own?.registry !== wanted?.registry || own?.repository !== wanted?.repository) return false;
  return !/:[^/]*$/.test(name) || own?.tag === wanted?.tag;
}

/** `flotilla image ls`. */
export async function listImages(
  { api, output }: Context,
  name: string | undefined,
  { quiet, fields }: ListOptions,
): Promise<void> {
  const images = (await api.images.list()).flatMap((image) => {
    if (name === undefined) return image;
    const tags = image.tags.filter((tag) => matches(tag, name));
    return tags.length === 0 ? [] : { ...image, tags };
  });
  await output.show(images, () => {
    if (quiet) {
      return images.map(({ digest }) => `${output.full ? digest : shortDigest(digest)}\n`).join("");
    }
    const rows = images.flatMap((image): Row[] =>
      (image.tags.length === 0 ? [undefined] : image.tags).map((tag) => ({ ...image, tag })),
    );
    return rowsText(rows, IMAGE_COLUMNS, fields.split(","), output);
  });
}

/** `flotilla image inspect`. As in Docker, it prints a JSON array. */
export async function inspectImages({ api, output }: Context, names: string[]): Promise<void> {
  const images: ImageInfo[] = [];
  for (const name of names) images.push(await api.images.inspect(name));
  // JSON.stringify leaves DEL and the C1 controls as they are.
  const escaped = (character: string): string => `\\u00${character.charCodeAt(0).toString(16)}`;
  await output.show(images, () => showJson(images).replaceAll(/[\u007f-\u009f]/g, escaped));
}

/** `flotilla image history`. */
export async function showHistory({ api, output }: Context, name: string): Promise<void> {
  await output.show(await api.images.history(name), (steps) =>
    rowsText(steps, HISTORY_COLUMNS, Object.keys(HISTORY_COLUMNS), output),
  );
}
