import { ImageError } from "../../errors.js";
import { formatPlatform, parsePlatform, platformMatches } from "../../oci/platform.js";
import type { Platform } from "../../oci/types.js";
import { parseReference } from "../../registry/parse-reference.js";
import { formatReference, tryParseReference } from "../../registry/reference.js";
import { at, quote, syntaxError } from "./errors.js";
import { expandWord, type Variables } from "./expand.js";
import {
  type Instruction,
  type InstructionOf,
  parseInstruction,
  requireSupported,
} from "./instructions.js";
import { DOCKERFILE_BYTES_MAX, readStatements } from "./statements.js";

/** The root file system that FROM or `--from` names. */
export type Origin =
  | { readonly kind: "scratch" }
  | { readonly kind: "stage"; readonly stage: Stage }
  /** A named context that is not an image. */
  | { readonly kind: "directory"; readonly name: string }
  /** `reference` is normalised. */
  | { readonly kind: "image"; readonly reference: string };

/** A FROM instruction and the instructions up to the next one. */
export interface Stage {
  readonly index: number;
  readonly from: InstructionOf<"FROM">;
  readonly instructions: readonly Instruction[];
}

/** Options of {@link planBuild}. */
export interface PlanOptions {
  /** The Dockerfile's name in errors. Default: `Dockerfile`. */
  readonly name?: string | undefined;
  readonly target?: string | undefined;
  readonly buildArgs?: Readonly<Record<string, string>> | undefined;
  /** Named contexts, which replace stages and images: `docker-image://REFERENCE` or a directory. */
  readonly contexts?: Readonly<Record<string, string>> | undefined;
  /** The platform of the machine that builds. */
  readonly platform: Platform;
  /** Accept every `FROM --platform`. */
  readonly anyPlatform?: boolean | undefined;
}

/** A parsed Dockerfile, reduced to the work that its target needs. */
export interface BuildPlan {
  readonly stages: readonly Stage[];
  readonly target: Stage;
  /** The target and the stages that it depends on, in file order. */
  readonly needed: readonly Stage[];
  /** Normalised references of the images that those stages name. */
  readonly images: readonly string[];
  /** The automatic platform arguments and the arguments declared before the first FROM. */
  readonly globalArgs: Variables;
  /** The named contexts, by normalised name. */
  readonly contexts: ReadonlyMap<string, Origin>;
}

const IMAGE_SCHEME = "docker-image://";

/** As in BuildKit, `debian` and `docker.io/library/debian:latest` name the same context. */
function contextKey(name: string): string {
  const reference = tryParseReference(name.toLowerCase());
  return reference === undefined ? name : formatReference(reference);
}

/** False if the value of a named context is an image. Throws for a remote context. */
export function isDirectoryContext(name: string, value: string): boolean {
  if (value.startsWith(IMAGE_SCHEME)) return false;
  if (!/^(?:[a-z-]+:\/\/|git@)/.test(value)) return true;
  throw new ImageError("unsupported", `the build context ${quote(name)} is remote`, {
    hint: `use a local directory or ${IMAGE_SCHEME}IMAGE`,
  });
}

function contextOrigin(name: string, value: string): Origin {
  if (isDirectoryContext(name, value)) return { kind: "directory", name };
  return imageOrigin(value.slice(IMAGE_SCHEME.length));
}

function imageOrigin(name: string): Origin {
  if (name === "scratch") return { kind: "scratch" };
  return { kind: "image", reference: formatReference(parseReference(name)) };
}

/** Throws `wrong-platform` unless the machine runs the requested platform natively. */
export function requireNativePlatform(requested: string, machine: Platform): void {
  // Docker also accepts an architecture or an operating system alone.
  if (requested === "" || requested === machine.os) return;
  const platform = parsePlatform(requested.includes("/") ? requested : `linux/${requested}`);
  // The levels of amd64 are optional instructions, and an image of a lower level satisfies each.
  const variant = platform.architecture === "amd64" ? undefined : platform.variant;
  if (platformMatches(machine, { ...platform, variant })) return;
  throw new ImageError(
    "wrong-platform",
    `cannot build for ${formatPlatform(platform)} on ${formatPlatform(machine)}`,
    { hint: "cross-platform builds are not supported; remove --platform or use such a machine" },
  );
}

function platformArgs(platform: Platform): [string, string][] {
  return ["BUILD", "TARGET"].flatMap((prefix): [string, string][] => [
    [`${prefix}PLATFORM`, formatPlatform(platform)],
    [`${prefix}OS`, platform.os],
    [`${prefix}OSVERSION`, ""],
    [`${prefix}ARCH`, platform.architecture],
    [`${prefix}VARIANT`, platform.variant ?? ""],
  ]);
}

/**
 * Resolves the name after FROM, or the value of `--from`, in an instruction of `stage`.
 * Only global arguments are expanded, so that stages can be ordered before anything runs.
 */
export function resolveOrigin(
  { stages, globalArgs, contexts }: Pick<BuildPlan, "stages" | "globalArgs" | "contexts">,
  stage: Stage,
  instruction: Instruction,
  word: string,
): Origin {
  const name = expandWord(word, globalArgs, instruction.escapeCharacter);
  if (name === "") {
    throw syntaxError(
      `the image name ${quote(word)} is empty`,
      "declare its ARG before the first FROM, and give it a default or pass --build-arg",
    );
  }
  const isFrom = instruction.keyword === "FROM";
  const isIndex = !isFrom && /^\d+$/.test(name);
  // Of stages with the same name, FROM sees the last before it, and `--from` the last of all.
  const visible = isFrom ? stages.slice(0, stage.index) : stages;
  const found = isIndex
    ? stages[Number(name)]
    : visible.findLast(({ from }) => from.name === name.toLowerCase());
  const context = contexts.get(contextKey(found?.from.name ?? name));
  if (context !== undefined) return context;
  if (found !== undefined && found.index < stage.index) return { kind: "stage", stage: found };
  if (isIndex || found !== undefined) {
    throw syntaxError(`the stage ${quote(name)} must be defined before the stage that uses it`);
  }
  return imageOrigin(name);
}

function originWords(instruction: Instruction): readonly string[] {
  if (instruction.keyword === "FROM") return [instruction.image];
  const words =
    instruction.keyword === "RUN"
      ? instruction.mounts.map(({ options }) => options.get("from"))
      : (instruction.flags.get("from") ?? []);
  return words.filter((word): word is string => Boolean(word));
}

function groupStages(instructions: readonly Instruction[], options: PlanOptions) {
  const given = new Map(Object.entries(options.buildArgs ?? {}));
  const last = instructions.findLast((instruction) => instruction.keyword === "FROM");
  const automatic = new Map(platformArgs(options.platform));
  automatic.set("TARGETSTAGE", options.target || last?.name || "default");
  const globalArgs = new Map(
    [...automatic].map(([name, value]) => [name, given.get(name) ?? value]),
  );
  const stages: (Stage & { instructions: Instruction[] })[] = [];
  for (const instruction of instructions) {
    at(instruction, () => {
      if (instruction.keyword === "FROM") {
        stages.push({ index: stages.length, from: instruction, instructions: [] });
      } else if (stages.length > 0) {
        stages.at(-1)!.instructions.push(instruction);
      } else if (instruction.keyword === "ARG") {
        for (const [name, word] of instruction.pairs) {
          const value =
            given.get(name) ?? (word && expandWord(word, globalArgs, instruction.escapeCharacter));
          if (value !== undefined) globalArgs.set(name, value);
        }
      } else {
        throw syntaxError(`${instruction.keyword} comes before the first FROM`);
      }
    });
  }
  const named = Object.entries(options.contexts ?? {});
  const contexts = new Map(named.map((pair) => [contextKey(pair[0]), contextOrigin(...pair)]));
  return { stages, globalArgs, contexts };
}

function findTarget(stages: readonly Stage[], file: string, name: string | undefined): Stage {
  if (stages.length === 0) throw syntaxError(`${file} has no FROM instruction`);
  const target = name
    ? stages.findLast(({ from }) => from.name === name.toLowerCase())
    : stages.at(-1);
  if (target !== undefined) return target;
  const names = stages.flatMap(({ from }) => from.name ?? []);
  throw new ImageError("invalid-argument", `${file} has no stage named ${quote(name!)}`, {
    hint: names.length > 0 ? `its stages are ${names.join(", ")}` : "write FROM IMAGE AS NAME",
  });
}

/**
 * Parses a Dockerfile and selects the stages and images that its target needs. It does no I/O.
 *
 * @throws ImageError with a message that starts with `FILE:LINE:`.
 */
export function planBuild(content: string, options: PlanOptions): BuildPlan {
  const file = options.name ?? "Dockerfile";
  if (content.length > DOCKERFILE_BYTES_MAX) {
    throw new ImageError("too-large", `${file} is larger than ${DOCKERFILE_BYTES_MAX} bytes`);
  }
  const scope = groupStages(readStatements(content, file).map(parseInstruction), options);
  const target = findTarget(scope.stages, file, options.target);
  const needed = new Set([target]);
  const images = new Set<string>();
  // A set's iterator also visits the stages that the loop adds.
  for (const stage of needed) {
    for (const instruction of [stage.from, ...stage.instructions]) {
      at(instruction, () => {
        requireSupported(instruction);
        for (const word of instruction.flags.get("platform") ?? []) {
          const requested = expandWord(word, scope.globalArgs, instruction.escapeCharacter);
          if (!options.anyPlatform) requireNativePlatform(requested, options.platform);
        }
        for (const word of originWords(instruction)) {
          const origin = resolveOrigin(scope, stage, instruction, word);
          if (origin.kind === "stage") needed.add(origin.stage);
          if (origin.kind === "image") images.add(origin.reference);
        }
      });
    }
  }
  const ordered = [...needed].sort((a, b) => a.index - b.index);
  return { ...scope, target, needed: ordered, images: [...images] };
}
