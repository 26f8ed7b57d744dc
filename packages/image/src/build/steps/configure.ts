import { constants } from "node:os";
import { posix } from "node:path";
import type { ContainerConfig } from "../../oci/types.js";
import { quote, syntaxError } from "../dockerfile/errors.js";
import type { Instruction, InstructionOf } from "../dockerfile/instructions.js";
import type { Session } from "../session.js";
import { argsWithout, argvOf, environmentOf, expanderOf, type StageState } from "../stage-state.js";

function parsePorts(text: string): string[] {
  // Docker accepts the syntax of `--publish` here and keeps only the container's port.
  const [, first, last = first, protocol = "tcp"] =
    /^(?:.*:)?(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp))?$/.exec(text.toLowerCase()) ?? [];
  const [start, end] = [Number(first), Number(last)];
  if (!(start <= end && end <= 65535)) {
    throw syntaxError(`invalid port ${quote(text)}`, "write PORT, PORT/udp or FIRST-LAST");
  }
  return Array.from({ length: end - start + 1 }, (_, index) => `${start + index}/${protocol}`);
}

function checkSignal(text: string): string {
  const name = `SIG${text.toUpperCase().replace(/^SIG/, "")}`;
  const isNumber = /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= 64;
  if (isNumber || name in constants.signals || /^SIGRT(?:MIN|MAX)(?:[+-]\d{1,2})?$/.test(name)) {
    return text;
  }
  throw syntaxError(`invalid signal ${quote(text)}`, "write a name such as SIGTERM, or a number");
}

function nonEmpty(text: string, subject: string): string {
  if (text === "") throw syntaxError(`${subject} is empty`);
  return text;
}

function withKeys(set: Readonly<Record<string, object>> | undefined, keys: readonly string[]) {
  return { ...set, ...Object.fromEntries(keys.map((key) => [key, {}])) };
}

function configChanges(state: StageState, instruction: Instruction): ContainerConfig {
  const { config } = state;
  const expand = expanderOf(state, instruction);
  const expandPair = ([name, value]: readonly [string, string]) =>
    [nonEmpty(expand(name), "the name"), expand(value)] as const;
  switch (instruction.keyword) {
    case "ENV": {
      const environment = new Map([...environmentOf(state), ...instruction.pairs.map(expandPair)]);
      return { Env: [...environment].map(([name, value]) => `${name}=${value}`) };
    }
    case "LABEL":
      return {
        Labels: { ...config.Labels, ...Object.fromEntries(instruction.pairs.map(expandPair)) },
      };
    case "CMD":
      return { Cmd: argvOf(state, instruction.command) };
    case "ENTRYPOINT":
      return {
        Entrypoint: argvOf(state, instruction.command),
        Cmd: state.hasCommand ? config.Cmd : undefined,
      };
    case "SHELL":
      return { Shell: instruction.words };
    case "EXPOSE": {
      const words = instruction.words.flatMap((word) => expand(word).match(/\S+/g) ?? []);
      return { ExposedPorts: withKeys(config.ExposedPorts, words.flatMap(parsePorts)) };
    }
    case "VOLUME": {
      const paths = instruction.words.map((word) => nonEmpty(expand(word), "the volume's path"));
      return { Volumes: withKeys(config.Volumes, paths) };
    }
    case "WORKDIR": {
      const path = expand(instruction.value);
      const resolved = posix.resolve("/", config.WorkingDir ?? "", path);
      return { WorkingDir: posix.isAbsolute(path) ? path : resolved };
    }
    case "USER":
      return { User: expand(instruction.value) };
    case "STOPSIGNAL":
      return { StopSignal: checkSignal(expand(instruction.value)) };
    case "HEALTHCHECK":
      return { Healthcheck: instruction.check };
    case "ONBUILD":
      return { OnBuild: [...(config.OnBuild ?? []), instruction.value] };
    default:
      return {};
  }
}

function declareArgs(
  { buildArgs, globalArgs }: Session,
  start: StageState,
  instruction: InstructionOf<"ARG">,
): StageState {
  let state = start;
  for (const [name, word] of instruction.pairs) {
    const value =
      buildArgs.get(name) ??
      (word === undefined ? globalArgs.get(name) : expanderOf(state, instruction)(word));
    if (value !== undefined) state = { ...state, args: new Map(state.args).set(name, value) };
  }
  return state;
}

/** Applies an instruction's effect on the image's configuration and on the build arguments. */
export function configure(
  session: Session,
  state: StageState,
  instruction: Instruction,
): StageState {
  if (instruction.keyword === "ARG") return declareArgs(session, state, instruction);
  if (instruction.keyword === "MAINTAINER") return { ...state, author: instruction.value };
  const expand = expanderOf(state, instruction);
  const names =
    instruction.keyword === "ENV" ? instruction.pairs.map(([name]) => expand(name)) : [];
  return {
    ...state,
    args: argsWithout(state, names),
    config: { ...state.config, ...configChanges(state, instruction) },
    hasCommand: state.hasCommand || instruction.keyword === "CMD",
  };
}
