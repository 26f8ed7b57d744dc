import * as v from "valibot";
import { fields } from "./kind.js";

/** Validates a WireGuard public key. */
export const WireguardKeySchema: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(/^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/, "must be a WireGuard key"),
);

/** Validates the IP address to which a machine sends its encrypted packets. */
export const EndpointSchema: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(/^[0-9a-fA-F:.]+$/, "must be an IP address"),
  v.ip("must be an IP address"),
);

/** Record kinds of the underlay, which features/underlay applies. A cluster without NAT has no such record. */
export const UNDERLAY_KINDS = {
  /** By machine ID: the place of a distant machine. It exists from the invitation until the removal. */
  underlayLink: {
    folder: "underlay-links",
    schema: fields({
      /** Its address in the cluster. */
      address: v.pipe(v.string(), v.ipv4()),
      publicKey: WireguardKeySchema,
      /** The address at which all machines reach it. Absent behind NAT. */
      endpoint: v.exactOptional(EndpointSchema),
      /** Its address behind NAT, which the machines in the same place reach. */
      localEndpoint: v.exactOptional(EndpointSchema),
      /** By machine ID: where it reaches a machine, if not at that one's address in the cluster. */
      clusterEndpoints: v.exactOptional(v.record(v.string(), EndpointSchema)),
      /** Its proxy has missed a change of the routes, so the others refuse it. Ingress writes this. */
      hasStaleRoutes: v.exactOptional(v.boolean()),
      /** Milliseconds since the epoch. */
      invitedAt: v.number(),
    }),
    writer: "manager",
    followers: "all",
  },
  /** By machine ID: the key of a machine that is not distant. */
  underlayKey: {
    folder: "underlay-keys",
    schema: fields({ publicKey: WireguardKeySchema }),
    writer: "machine",
    followers: "all",
  },
} as const;
