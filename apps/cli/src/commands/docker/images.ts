import { type Client, ClientError, type ImageDetail, type ImageRemoval } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import {
  inspectImage,
  isDanglingImage,
  referencePattern,
  splitTag,
} from "@flotilla/client/internal/docker";
import { isOneOf } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import { type BuildOptions, build as buildImage } from "../../images/build.js";
import { type LoginOptions, login as logIn } from "../../images/login.js";
import { transfer } from "../../images/manage.js";
import { confirm } from "../../input/confirm.js";
import { printable } from "../../output/printable.js";
import { ago } from "../../output/times.js";
import { muted } from "../../projects/muted.js";
import { dockerSize } from "./formats.js";
import { type Listing, type ListOptions, printList } from "./listing.js";
import { forEach, type Verb } from "./verb.js";

type Row = Pick<ImageDetail, "digest" | "createdAt" | "size" | "tags" | "units"> & {
  name: string[];
};

const IMAGES: Listing<Row> = {
  columns: {
    Repository: "REPOSITORY",
    Tag: "TAG",
    ID: "IMAGE ID",
    CreatedSince: "CREATED",
    Size: "SIZE",
  },
  fields: {
    ID: ({ digest }, isShort) => (isShort ? digest.slice(7, 19) : digest),
    CreatedSince: ({ createdAt }) => (createdAt ? `${ago(Date.now() - createdAt)} ago` : "N/A"),
    Digest: ({ digest }) => digest,
    Repository: ({ name }) => name[0] ?? "<none>",
    Size: ({ size }) => dockerSize(size),
    Tag: ({ name }) => name[1] ?? "<none>",
  },
  filters: {
    dangling: (image, value) => isDanglingImage(image) === /^(true|1)$/.test(value),
    reference: ({ name }, glob) =>
      name.length > 0 && new RegExp(referencePattern(glob)).test(name.join(":")),
  },
};

const withTag = (reference: string): string => splitTag(reference).join(":");

/** Returns an image, if the cluster has it. */
export function findImage(api: Client, name: string): Promise<ImageDetail | undefined> {
  return api.images.inspect(name).catch((error: unknown) => {
    if (ClientError.is(error) && isOneOf(error.code, ["not-found", "bad-request"]))
      return undefined;
    throw error;
  });
}

/** Returns the result of `image inspect`. */
export async function imageObject(api: Client, name: string): Promise<object | undefined> {
  const image = await findImage(api, name);
  return image && inspectImage(image);
}

/** `flotilla docker images`. */
export const ls: Verb<ListOptions> = async ({ context }, [name], options) => {
  const rows = (await context.api.images.list())
    .sort((a, b) => (b.createdAt ?? 0) - (a.createdAt ?? 0))
    .flatMap((image) => {
      const names = image.tags.length > 0 ? image.tags.map(splitTag) : [[]];
      return names.map((one) => ({ ...image, name: one }));
    });
  const filter = [...(options.filter ?? []), ...(name ? [`reference=${name}`] : [])];
  await printList(context, rows, IMAGES, { ...options, filter });
};

/** `flotilla docker pull`. Scripts read its `Status:` line. */
export const pull: Verb<{ quiet?: boolean }> = async (invocation, [name = ""], options) => {
  const { api, output } = invocation.context;
  const before = await findImage(api, name);
  await transfer(muted(invocation.context), invocation.environment, "pull", name, options);
  const { digest, tags } = await api.images.inspect(name);
  const shown = name.includes("@") ? name : withTag(name);
  const status = digest === before?.digest ? "Image is up to date" : "Downloaded newer image";
  if (!options.quiet) await output.write(`Digest: ${digest}\nStatus: ${status} for ${shown}\n`);
  await output.write(`${printable(tags.find((tag) => withTag(tag) === shown) ?? name)}\n`);
};

/** `flotilla docker build`. Only `--quiet` prints to standard output. */
export const build: Verb<BuildOptions> = ({ context, environment }, [directory = ""], options) =>
  buildImage(options.quiet ? context : muted(context), environment, directory, options);

/** `flotilla docker tag`. */
export const tag: Verb = async ({ context }, [source = "", target = ""]) =>
  void (await context.api.images.tag({ source, target }));

/** `flotilla docker login`. */
export const login: Verb<LoginOptions> = async ({ context }, [server], options) => {
  await logIn(muted(context), server, options);
  context.note("Flotilla has stored the login on the server.");
  await context.output.write("Login Succeeded\n");
};

/** `flotilla docker rmi`. Even with `--force`, an image that a unit or a rollback needs is kept. */
export const rm: Verb<{ force?: boolean }> = ({ context }, names, { force }) =>
  forEach(context, names, async (name) => {
    const { api, output } = context;
    if (await findImage(api, name)) await output.write(removalText(await api.images.remove(name)));
    else if (!force) throw new CliError(printable(`No such image: ${name}`));
  });

/** `image prune`, and `system prune`, which keeps stopped containers: they may be other users'. */
export const prune: Verb<{ all?: boolean; force?: boolean }> = async ({ context }, _, options) => {
  const { all = false, force } = options;
  const kind = all ? "unused" : "dangling";
  if (!force)
    context.warn(requested(`WARNING! This will remove the ${kind} images of all machines.`));
  if (!force && !(await confirm())) return;
  const removal = await context.api.images.prune({ all });
  const total = `Total reclaimed space: ${dockerSize(removal.reclaimedBytes)}\n`;
  await context.output.write(removalText(removal) + total);
};

function removalText({ untagged, deleted }: ImageRemoval): string {
  const tags = untagged.map((one) => `Untagged: ${withTag(one)}\n`);
  return [...tags, ...deleted.map((digest) => `Deleted: ${digest}\n`)].join("");
}
