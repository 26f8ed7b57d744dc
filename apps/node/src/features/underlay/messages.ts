// The two texts that the set-up carries between a new machine and a manager. Neither has a secret.
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { UnderlayState } from "@flotilla/network/internal";
import * as v from "valibot";
import { NetworkSchema, UnderlayStateSchema } from "../../agent/underlay/underlay-files.js";
import { WireguardKeySchema } from "../../state/kinds/underlay.js";

/** A new machine's description of itself. */
export interface UnderlayRequest {
  readonly machineId: string;
  readonly publicKey: string;
  /** The networks that it has routes to. */
  readonly routes: readonly string[];
  /** Its address towards the default gateway. */
  readonly localEndpoint?: string | undefined;
}

/** A machine's first underlay, with which it reaches the managers. */
export interface Invitation {
  /** The key that the cluster expects. */
  readonly publicKey: string;
  readonly state: UnderlayState;
}

/** Converts one kind of message to a single word, and back. */
export interface Codec<T> {
  encode(message: T): string;
  /** Returns undefined if the text is of another kind, incomplete or invalid. */
  decode(text: string): T | undefined;
}

const BYTES_MAX = 2 ** 20;

function codec<T>(prefix: string, schema: v.GenericSchema<unknown, T>): Codec<T> {
  return {
    encode: (message) => prefix + deflateRawSync(JSON.stringify(message)).toString("base64url"),
    decode(given) {
      const text = given.trim();
      if (!text.startsWith(prefix)) return undefined;
      try {
        const bytes = Buffer.from(text.slice(prefix.length), "base64url");
        const json = inflateRawSync(bytes, { maxOutputLength: BYTES_MAX }).toString();
        return v.parse(schema, JSON.parse(json));
      } catch {
        return undefined;
      }
    },
  };
}

/** The output of `flotillad underlay-request`. */
export const REQUEST: Codec<UnderlayRequest> = codec(
  "flu1_",
  v.object({
    machineId: v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/)),
    publicKey: WireguardKeySchema,
    routes: v.array(NetworkSchema),
    localEndpoint: v.optional(v.pipe(v.string(), v.ipv4())),
  }),
);

/** The value of `flotillad join --underlay`. */
export const INVITATION: Codec<Invitation> = codec(
  "fli1_",
  v.object({ publicKey: WireguardKeySchema, state: UnderlayStateSchema }),
);
