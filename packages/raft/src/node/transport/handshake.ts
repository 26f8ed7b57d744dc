import { type NodeId, RaftError } from "../../index.js";
import { asArray, asNumber, asString, fromCbor, toCborSlice } from "./cbor.js";

/**
 * Bit flags that every member must announce: resumable snapshot transfers (1), frames with several
 * groups' messages (2), and a plain socket beside the gRPC stream (4). Unknown flags are ignored.
 */
const FEATURES = 1 | 2 | 4;

/** The versions and features that one side supports. */
export interface Protocol {
  readonly minVersion: number;
  readonly maxVersion: number;
  readonly features: number;
}

/** The protocol support of this build. */
export const PROTOCOL: Protocol = {
  minVersion: 1,
  maxVersion: 1,
  features: FEATURES,
};

/** The first message on each stream, in both directions. */
export interface Hello extends Protocol {
  readonly clusterId: string;
  readonly from: NodeId;
  readonly to: NodeId;
}

/** The negotiated version, which the encoder must respect. */
export interface Agreement {
  readonly version: number;
}

/** Builds this side's handshake message. */
export function helloOf(clusterId: string, from: NodeId, to: NodeId): Hello {
  return { ...PROTOCOL, clusterId, from, to };
}

export function encodeHello(hello: Hello): Buffer {
  const { minVersion, maxVersion, features, clusterId, from, to } = hello;
  return toCborSlice([minVersion, maxVersion, features, clusterId, from, to]);
}

/** Fields beyond the known ones come from newer versions and are ignored. */
export function decodeHello(bytes: Uint8Array): Hello {
  const fields = asArray(fromCbor(bytes), 6, "hello");
  return {
    minVersion: asNumber(fields[0], "minimum version"),
    maxVersion: asNumber(fields[1], "maximum version"),
    features: asNumber(fields[2], "features"),
    clusterId: asString(fields[3], "cluster id"),
    from: asNumber(fields[4], "from"),
    to: asNumber(fields[5], "to"),
  };
}

/**
 * Returns the newest version that both sides have.
 *
 * @throws RaftError `wrong-cluster` or `invalid-config` saying what does not match
 */
export function agree(
  theirs: Hello,
  ours: { readonly clusterId: string; readonly id: NodeId },
): Agreement {
  if (theirs.clusterId !== ours.clusterId) {
    throw new RaftError(
      "wrong-cluster",
      `member ${theirs.from} belongs to cluster "${theirs.clusterId}", but member ${ours.id} belongs to cluster "${ours.clusterId}"`,
    );
  }
  if (theirs.to !== ours.id) {
    const message = `member ${theirs.from} expected member ${theirs.to} but reached member ${ours.id}`;
    throw new RaftError("wrong-cluster", message);
  }
  const { minVersion, maxVersion, features } = PROTOCOL;
  const version = Math.min(theirs.maxVersion, maxVersion);
  if (version < Math.max(theirs.minVersion, minVersion)) {
    throw new RaftError(
      "invalid-config",
      `member ${theirs.from} supports protocol versions ${theirs.minVersion} to ${theirs.maxVersion}, but member ${ours.id} supports ${minVersion} to ${maxVersion}`,
    );
  }
  if ((theirs.features & features) !== features) {
    const message = `member ${theirs.from} lacks protocol features that member ${ours.id} needs; update it`;
    throw new RaftError("invalid-config", message);
  }
  return { version };
}
