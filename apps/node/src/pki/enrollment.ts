import { createPublicKey, type KeyObject, X509Certificate } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import type { MachineRole } from "@flotilla/client";
import * as v from "valibot";
import { NodeError } from "../errors.js";
import { type Authority, generateKey, isKeyOf, issueCertificate } from "./authority.js";
import { readIfPresent, readJsonFile, writeDurably, writeJsonFile } from "./files.js";
import { authorityFingerprint } from "./fingerprint.js";
import type { Credentials } from "./manager-client.js";
import {
  AddressesSchema,
  type CheckInResponse,
  certificateHosts,
  type MachineAddresses,
  type ManagerAddresses,
} from "./protocol.js";
import { ReceivedAccess } from "./store-access.js";
import { isSignedBy, splitCertificates } from "./succession.js";

/** A machine's last known role, addresses and managers. */
export interface EnrollmentState {
  readonly role: MachineRole;
  /** The addresses that the cluster has on record for this machine. */
  readonly addresses: MachineAddresses;
  readonly managers: readonly ManagerAddresses[];
  /** The APIs that a manager has left while no other manager could record that, newest first. */
  readonly formerApis?: readonly string[];
  /** The machine creates the cluster's store. Cleared after its first start. */
  readonly bootstrap?: boolean;
  /** The machine was added to the store, and its member has not come up yet. */
  readonly joiningStore?: boolean;
  /** The cluster runs on an external etcd, so no machine has a store member. */
  readonly externalStore?: boolean;
}

const PRIVATE_KEY = /-----BEGIN [A-Z ]+KEY-----[^-]+-----END [A-Z ]+KEY-----\n?/g;

const StateSchema: v.GenericSchema<unknown, EnrollmentState> = v.looseObject({
  role: v.picklist(["manager", "worker"]),
  addresses: AddressesSchema,
  managers: v.array(v.object({ api: v.string(), clientUrl: v.string() })),
  formerApis: v.exactOptional(v.array(v.string())),
  bootstrap: v.exactOptional(v.boolean()),
  joiningStore: v.exactOptional(v.boolean()),
  externalStore: v.exactOptional(v.boolean()),
});

/**
 * A machine's keys, certificates and role, in `DATA-DIR/pki`. Each file is replaced atomically. The
 * machine's key never changes, so a renewal replaces one file. During a rotation of the CA, `ca.crt`
 * and `ca.key` have two entries; the first certificate is that of the CA that signs.
 */
export class Enrollment {
  readonly directory: string;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly storeAccess: ReceivedAccess;
  readonly #caKeyFile: string;
  /** The fingerprints of the CAs that rotations have retired, one a line. */
  readonly #retiredFile: string;
  readonly #stateFile: string;
  #state: EnrollmentState | undefined;
  #certificate: X509Certificate | undefined;
  /** Every check-in needs it, and matching a key takes milliseconds. */
  #lastAuthority: Authority | undefined;

  constructor(dataDirectory: string) {
    this.directory = resolve(dataDirectory, "pki");
    this.caFile = join(this.directory, "ca.crt");
    this.certFile = join(this.directory, "machine.crt");
    this.keyFile = join(this.directory, "machine.key");
    this.storeAccess = new ReceivedAccess(this.directory);
    this.#caKeyFile = join(this.directory, "ca.key");
    this.#retiredFile = join(this.directory, "retired-cas");
    this.#stateFile = join(this.directory, "state.json");
  }

  get state(): EnrollmentState {
    this.#state ??= readJsonFile(this.#stateFile, StateSchema) ?? missing(this.#stateFile);
    return this.#state;
  }

  /** Whether the machine has a role, which `flotillad init` and `join` give it. */
  get exists(): boolean {
    return existsSync(this.#stateFile);
  }

  /** The trusted CA certificates, PEM. */
  get ca(): string {
    return required(this.caFile);
  }

  /** The certificates of {@link Enrollment.ca}, one by one. */
  get authorities(): string[] {
    return splitCertificates(this.ca);
  }

  get certificate(): X509Certificate {
    this.#certificate ??= new X509Certificate(required(this.certFile));
    return this.#certificate;
  }

  get credentials(): Credentials {
    return { ca: this.ca, cert: required(this.certFile), key: required(this.keyFile) };
  }

  /** The CA that signs, with its key. Only managers have it. */
  get authority(): Authority | undefined {
    return existsSync(this.#caKeyFile) ? this.authorityOf(this.authorities[0] ?? "") : undefined;
  }

  /** Returns a CA with its key, if this machine has that. */
  authorityOf(certificate: string): Authority | undefined {
    const keys = this.#authorityKeys();
    const last = this.#lastAuthority;
    if (last?.certificate === certificate && keys.includes(last.key)) return last;

    const key = keys.find((each) => isKeyOf(certificate, each));
    this.#lastAuthority = key === undefined ? undefined : { certificate, key };
    return this.#lastAuthority;
  }

  /** Whether this machine trusts the CA with this fingerprint, or did before a rotation. */
  knowsAuthority(fingerprint: string): boolean {
    const retired = readIfPresent(this.#retiredFile)?.split("\n") ?? [];
    return [...this.authorities.map(authorityFingerprint), ...retired].includes(fingerprint);
  }

  /** The managers other than this machine. */
  get otherManagers(): readonly ManagerAddresses[] {
    const { managers, addresses } = this.state;
    return managers.filter(({ api }) => api !== addresses.api);
  }

  /** Returns the machine's public key, and generates the key pair on first use. */
  publicKey(): KeyObject {
    if (readIfPresent(this.keyFile) === undefined) writeDurably(this.keyFile, generateKey());
    return createPublicKey(required(this.keyFile));
  }

  /** Makes {@link Enrollment.state} read the file again, which another process may have changed. */
  reloadState(): void {
    this.#state = undefined;
  }

  saveState(state: EnrollmentState): void {
    writeJsonFile(this.#stateFile, state);
    this.#state = state;
  }

  saveCertificate(certificate: string): void {
    if (!isKeyOf(certificate, required(this.keyFile))) {
      throw new NodeError("failed", `the new certificate does not match ${this.keyFile}`);
    }
    writeDurably(this.certFile, certificate);
    this.#certificate = undefined;
  }

  /** Saves the CA certificate, and its key if given. Without a key, a saved one is deleted. */
  saveAuthority(certificate: string, key?: string): void {
    writeDurably(this.caFile, certificate);
    if (key === undefined) this.deleteAuthorityKey();
    else writeDurably(this.#caKeyFile, key);
  }

  /**
   * Trusts exactly these CAs, and keeps only their keys, including `key` if it is one. The order of
   * the writes leaves a manager with its signing key after a crash.
   */
  trust(certificates: readonly string[], key?: string): void {
    const isWanted = (one: string): boolean => certificates.some((each) => isKeyOf(each, one));
    const saved = this.#authorityKeys();
    const keys = key && !saved.includes(key) && isWanted(key) ? [...saved, key] : saved;
    if (keys !== saved) writeDurably(this.#caKeyFile, keys.join(""));
    const dropped = this.authorities.filter((each) => !certificates.includes(each));
    if (dropped.length > 0) {
      const lines = dropped.map((each) => `${authorityFingerprint(each)}\n`).join("");
      writeDurably(this.#retiredFile, (readIfPresent(this.#retiredFile) ?? "") + lines);
    }
    if (this.ca !== certificates.join("")) writeDurably(this.caFile, certificates.join(""));
    if (!keys.every(isWanted)) writeDurably(this.#caKeyFile, keys.filter(isWanted).join(""));
  }

  /** Saves a certificate from a manager, unless this machine does not trust its CA yet or any more. */
  acceptCertificate(certificate: string): void {
    const parsed = new X509Certificate(certificate);
    if (this.authorities.some((ca) => isSignedBy(parsed, ca))) this.saveCertificate(certificate);
  }

  deleteAuthorityKey(): void {
    rmSync(this.#caKeyFile, { force: true });
  }

  /** Signs this manager's own certificate, which works while the cluster is down. */
  async selfIssue(
    authority: Authority,
    machineId: string,
    lifetimeMs: number,
    addresses: MachineAddresses = this.state.addresses,
  ): Promise<void> {
    const hosts = certificateHosts(addresses);
    const request = { name: machineId, publicKey: this.publicKey(), hosts, lifetimeMs };
    this.saveCertificate(
      await issueCertificate(authority, { ...request, role: "manager", now: Date.now() }),
    );
  }

  /** Saves what a manager answered to a check-in with these addresses. */
  accept(answer: CheckInResponse, addresses: MachineAddresses): void {
    const { role, certificate, caKey, managers } = answer;
    if (caKey !== undefined && this.authority?.key !== caKey) this.trust(this.authorities, caKey);
    if (role === "worker") this.deleteAuthorityKey();
    if (certificate !== undefined) this.acceptCertificate(certificate);
    const state = { ...this.state, role, addresses, managers };
    if (JSON.stringify(state) !== JSON.stringify(this.state)) this.saveState(state);
  }

  #authorityKeys(): string[] {
    return readIfPresent(this.#caKeyFile)?.match(PRIVATE_KEY) ?? [];
  }
}

function required(path: string): string {
  return readIfPresent(path) ?? missing(path);
}

function missing(path: string): never {
  throw new NodeError("failed", `${path} is missing`, {
    hint: "restore it from a copy; or run `flotilla machine remove`, move the data directory aside (it may hold volumes) and join again",
  });
}
