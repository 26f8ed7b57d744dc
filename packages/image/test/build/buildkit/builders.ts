import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createRuntime, type LocalRuntime } from "@flotilla/container";
import { TestDocker } from "@flotilla/test-support";
import { afterAll, beforeAll } from "vitest";
import { createRuntimeExecutor, packContext } from "../../../src/build/index.js";
import { type Image, ImageError } from "../../../src/index.js";
import { scanXattrs } from "../../../src/system/syscalls.js";
import { describeTree, mountOverlay } from "../../support/host.js";
import { stream } from "../../support/images.js";
import { useBuilder } from "../support.js";

/** The input of one build. `contexts` has directories or `docker-image://` names. */
export interface Build {
  readonly dockerfile: string;
  readonly context: string;
  readonly args?: Record<string, string> | undefined;
  readonly target?: string | undefined;
  readonly contexts?: Record<string, string> | undefined;
  readonly tag?: string | undefined;
}

/** What a build produced. `ran` has the names that its RUN steps printed as `ran NAME`. */
export type Outcome =
  | { readonly error: string }
  | {
      readonly files: Record<string, string>;
      readonly config: object;
      readonly ran: readonly string[];
    };

const SECRET = "s3cret";

/** Docker writes default values where Flotilla leaves the field out. ArgsEscaped is for Windows. */
function configOf({ config: { config = {}, author, os, architecture } }: Image) {
  const isEmpty = (value: unknown) => !value || Object.keys(value).length === 0;
  const defaults = { ArgsEscaped: undefined, WorkingDir: config.WorkingDir || "/" };
  const fields = Object.entries({ ...config, ...defaults, author, os, architecture });
  return Object.fromEntries(fields.filter(([, value]) => !isEmpty(value)));
}

function namesIn(output: string): string[] {
  return [...output.matchAll(/^(?:#\d+ [\d.]+ )?ran (\S+)$/gm)].map((match) => match[1]!).sort();
}

function flags(name: string, values: Record<string, string> = {}): string[] {
  return Object.entries(values).map(([key, value]) => `--${name}=${key}=${value}`);
}

/** Starts Docker and a Flotilla builder for the tests of a suite. */
export function useBuilders() {
  let docker: TestDocker;
  let runtime: LocalRuntime;
  const { build, directoryOf, store } = useBuilder(() => ({
    executor: createRuntimeExecutor(runtime),
    secrets: { token: Buffer.from(SECRET) },
  }));
  beforeAll(async () => {
    runtime = await createRuntime({ directory: directoryOf({}, "chmod 755 .") });
    docker = await TestDocker.start();
  });
  afterAll(async () => {
    await runtime?.[Symbol.asyncDispose]();
    await docker?.[Symbol.asyncDispose]();
  });

  /** Describes the files as the kernel shows them, without their times. */
  async function filesOf(image: Image) {
    const { lowerDirectories } = await store().unpack(image.digest);
    await using root = await mountOverlay(lowerDirectories, directoryOf());
    const xattrs = await scanXattrs(root.path);
    // Docker's image store drops all attributes but file capabilities from the layers that it writes.
    const exported = (path: string) =>
      [...(xattrs.get(path) ?? [])].filter(([name]) => name !== "user.note");
    return Object.fromEntries(
      Object.entries(describeTree(root.path)).map(([path, { mtime: _, ...entry }]) => {
        const fields = [...Object.entries(entry), ...exported(path).sort()];
        return [path, fields.map(([name, value]) => `${name}=${value}`).join(" ")];
      }),
    );
  }

  async function outcomeOf(image: Image, output: string): Promise<Outcome> {
    return { files: await filesOf(image), config: configOf(image), ran: namesIn(output) };
  }

  async function withBuildKit(input: Build): Promise<Outcome> {
    const { dockerfile, context, args, target, contexts, tag = "localhost/result" } = input;
    const file = join(directoryOf(), "Dockerfile");
    writeFileSync(file, dockerfile);
    const { status, stderr } = await docker.attempt(
      [
        ...["build", "--progress=plain", "--provenance=false", "--secret=id=token,env=TOKEN"],
        ...["--allow=network.host", `--file=${file}`, `--tag=${tag}`, `--target=${target ?? ""}`],
        ...[...flags("build-arg", args), ...flags("build-context", contexts), context],
      ],
      { env: { TOKEN: SECRET } },
    );
    if (status !== 0) return { error: stderr.trim().split("\n").at(-1)! };
    const id = /writing image (sha256:\w+)/.exec(stderr)![1]!;
    const [image] = await store().load(stream((await docker.attempt(["save", id])).stdout));
    return outcomeOf(image!, stderr);
  }

  /** Uploads the context, as the CLI does. */
  async function withFlotilla(input: Build): Promise<Outcome> {
    const { dockerfile: content, context: directory, args, target, contexts, tag } = input;
    try {
      const { image, output } = await build("", {
        context: await packContext({ directory, dockerfile: { content }, contexts }),
        dockerfile: undefined,
        buildArgs: args,
        tags: tag ? [tag] : [],
        target,
        contexts,
      });
      return await outcomeOf(image, output);
    } catch (error) {
      if (!ImageError.is(error)) throw error;
      return { error: error.message };
    }
  }

  async function withBoth(input: Build) {
    const [buildKit, flotilla] = await Promise.all([withBuildKit(input), withFlotilla(input)]);
    return { buildKit, flotilla };
  }

  return { directoryOf, withBoth, host: () => docker.host };
}
