import type { Image, Layer } from "../api/image.js";
import { digestOf } from "../oci/digest.js";
import type { ContainerConfig, Digest, HistoryEntry } from "../oci/types.js";
import { expandWord, type Variables } from "./dockerfile/expand.js";
import type { Command, Instruction } from "./dockerfile/instructions.js";
import type { Tree } from "./files/tree.js";

const DEFAULT_PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** The image that a stage has built so far. Each instruction returns a new state. */
export interface StageState {
  /** The image that the stage, or the stage that it continues, started from. */
  readonly parent: Image | undefined;
  /** The files of a named context that is a directory. Such a state has no layers. */
  readonly files?: Tree;
  /** Layers and history entries on top of the parent's. Only steps with a layer have a time. */
  readonly layers: readonly Layer[];
  readonly history: readonly HistoryEntry[];
  readonly config: ContainerConfig;
  readonly author: string | undefined;
  /** The values of the ARG instructions so far, except those that a later ENV replaced. */
  readonly args: Variables;
  /** True after a CMD in this stage. ENTRYPOINT clears only an inherited command. */
  readonly hasCommand: boolean;
  /** Identifies the file system and the steps that made it, for cache keys. */
  readonly key: Digest;
}

/** Hashes JSON values into a cache key. */
export function cacheKey(...parts: unknown[]): Digest {
  return digestOf(JSON.stringify(parts));
}

/** Returns the state after FROM, for an image or for `scratch`. */
export function initialState(parent: Image | undefined): StageState {
  const config = parent?.config.config ?? {};
  const { Env = [] } = config;
  return {
    parent,
    layers: [],
    history: [],
    config: Env.some((pair) => pair.startsWith("PATH="))
      ? config
      : { ...config, Env: [...Env, DEFAULT_PATH] },
    author: parent?.config.author,
    args: new Map(),
    hasCommand: false,
    key: cacheKey(parent?.config.rootfs.diff_ids ?? []),
  };
}

/** Returns the image's environment by name. */
export function environmentOf({ config }: StageState): Map<string, string> {
  return new Map(
    (config.Env ?? []).map((pair) => {
      const name = pair.split("=", 1)[0]!;
      return [name, pair.slice(name.length + 1)];
    }),
  );
}

/** Returns the variables that instructions see. For each name, the later of ARG and ENV applies. */
export function variablesOf(state: StageState): Variables {
  return new Map([...environmentOf(state), ...state.args]);
}

/** Returns the build arguments without those that these environment variables replace. */
export function argsWithout({ args }: StageState, names: Iterable<string>): Variables {
  const kept = new Map(args);
  for (const name of names) kept.delete(name);
  return kept;
}

/** Returns a function that expands the words of an instruction. */
export function expanderOf(state: StageState, instruction: Instruction): (word: string) => string {
  const variables = variablesOf(state);
  return (word) => expandWord(word, variables, instruction.escapeCharacter);
}

/** Converts a command in either form to an argument vector. */
export function argvOf({ config }: StageState, command: Command): readonly string[] {
  if (typeof command !== "string") return command;
  return [...(config.Shell?.length ? config.Shell : ["/bin/sh", "-c"]), command];
}
