import { RaftError } from "../../index.js";
import type { Codec } from "../types.js";

/** Returns the default codec. */
export function jsonCodec<Command>(): Codec<Command> {
  return {
    encode(command) {
      // The state machine receives null for entries without a command.
      if (command === null || command === undefined) throw refusal(String(command));
      return Buffer.from(JSON.stringify(command, refuseLoss));
    },
    decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as Command,
  };
}

/** A replacer for `JSON.stringify`. It looks at the original value, from before `toJSON`. */
function refuseLoss(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const given = this[key];
  if (typeof given === "number" && !Number.isFinite(given)) throw refusal(String(given));
  if (["bigint", "function", "symbol"].includes(typeof given)) throw refusal(`a ${typeof given}`);
  const type = Object.prototype.toString.call(given).slice("[object ".length, -1);
  const isBuiltIn = typeof given === "object" && !["Null", "Object", "Array"].includes(type);
  if (isBuiltIn) throw refusal(`a ${type}`);
  return value;
}

function refusal(what: string): RaftError {
  const message = `the default JSON codec cannot encode ${what}; use plain values, or pass a codec`;
  return new RaftError("invalid-config", message);
}
