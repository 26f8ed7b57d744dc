import { rmSync } from "node:fs";
import { join } from "node:path";
import { generateWireguardKey, type UnderlayState } from "@flotilla/network/internal";
import * as v from "valibot";
import { readJsonFile, writeJsonFile } from "../../pki/files.js";
import { EndpointSchema, WireguardKeySchema } from "../../state/kinds/underlay.js";

const address = v.pipe(v.string(), v.ipv4());
const role = v.picklist(["manager", "worker", "exposed", "behind-nat"]);

/** Validates an IPv4 network, such as `10.0.0.0/8`. */
export const NetworkSchema: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.check((text) => v.is(address, /^(.*)\/(?:[12]?\d|3[012])$/.exec(text)?.[1])),
);

/** Validates an {@link UnderlayState}. */
export const UnderlayStateSchema: v.GenericSchema<unknown, UnderlayState> = v.object({
  role,
  address,
  claimsAddress: v.boolean(),
  ports: v.array(v.number()),
  openPorts: v.array(v.number()),
  subnet: v.optional(NetworkSchema),
  isRelay: v.boolean(),
  containerRange: v.optional(NetworkSchema),
  peers: v.array(
    v.object({
      id: v.string(),
      name: v.string(),
      role,
      address,
      publicKey: WireguardKeySchema,
      endpoint: v.optional(EndpointSchema),
      subnet: v.optional(NetworkSchema),
      relays: v.array(v.string()),
      hasStaleRoutes: v.optional(v.boolean()),
    }),
  ),
});

/** A machine's key and last plan, in `DATA-DIR/underlay`. With them, the underlay needs no store. */
export class UnderlayFiles {
  readonly #directory: string;
  readonly #keyFile: string;
  readonly #stateFile: string;

  constructor(dataDirectory: string) {
    this.#directory = join(dataDirectory, "underlay");
    this.#keyFile = join(this.#directory, "key.json");
    this.#stateFile = join(this.#directory, "state.json");
  }

  /** Returns the machine's WireGuard key, and generates it on first use. It never leaves the machine. */
  privateKey(): string {
    const saved = readJsonFile(this.#keyFile, v.object({ privateKey: WireguardKeySchema }));
    if (saved !== undefined) return saved.privateKey;
    const privateKey = generateWireguardKey();
    writeJsonFile(this.#keyFile, { privateKey });
    return privateKey;
  }

  /** Returns undefined if the machine has no underlay. */
  readState(): UnderlayState | undefined {
    return readJsonFile(this.#stateFile, UnderlayStateSchema);
  }

  writeState(state: UnderlayState): void {
    writeJsonFile(this.#stateFile, state);
  }

  deleteState(): void {
    rmSync(this.#stateFile, { force: true });
  }
}
