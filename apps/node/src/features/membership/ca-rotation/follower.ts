import { sleep } from "@flotilla/internal";
import { catchUp } from "../../../pki/catch-up.js";
import { Enrollment } from "../../../pki/enrollment.js";
import { type CaRotation, isSignedBy, wantedAuthorities } from "../../../pki/succession.js";
import { CURRENT_AUTHORITY } from "../../../state/kinds/membership.js";
import { knownMembers, managerAddresses } from "../../../state/membership/member-view.js";
import { encodeRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import type { Sealer } from "../../secrets/index.js";
import { nextAuthorityKey, readAuthorityBackup } from "../controller/authority-backup.js";
import { STEP_OF } from "./next-step.js";

/** Listeners and clients look at their TLS files at most once a second. */
const RELOAD_MS = 1_200;

/** The parts of the daemon that a rotation of the CA uses. */
export interface CaRotationOptions
  extends Pick<
    FeatureContext,
    "config" | "directory" | "store" | "keys" | "view" | "peers" | "machineId" | "log"
  > {
  readonly sealer: Sealer;
  readonly signal: AbortSignal;
}

/** Brings this machine's CAs and certificate to the phase of a rotation, and reports that. */
export class CaFollower {
  readonly #options: CaRotationOptions;
  /** The revision of the finished rotation that needs nothing more here. */
  #finished: number | undefined;

  constructor(options: CaRotationOptions) {
    this.#options = options;
  }

  /** Whether this machine has nothing to do until another rotation begins. */
  get isIdle(): boolean {
    const known = this.#options.view.records.authority.get(CURRENT_AUTHORITY);
    return known === undefined || known.modRevision === this.#finished;
  }

  async pass(): Promise<void> {
    const { view, store, keys, peers, directory, machineId, signal } = this.#options;
    const known = view.records.authority.get(CURRENT_AUTHORITY);
    if (known === undefined || this.isIdle || !view.connected) return;
    const rotation = known.value;
    const enrollment = new Enrollment(directory.path);
    if (!(await this.#updateFiles(enrollment, rotation))) return;
    // A machine that joined later has nothing to report, and pools would leave many such records.
    const joinedAt = view.records.member.get(machineId)?.value.joinedAt ?? 0;
    if (joinedAt <= (rotation.finishedAt ?? joinedAt)) await this.#report(rotation);
    if (rotation.phase !== "done") return;
    if (enrollment.state.role === "manager") {
      const peerKey = await store.get(keys.peerKey, { signal });
      if (peerKey !== null) peers.usePeerKey(Buffer.from(peerKey.value).toString());
    }
    this.#finished = known.modRevision;
  }

  /** Returns whether the files now match the phase. */
  async #updateFiles(enrollment: Enrollment, rotation: CaRotation): Promise<boolean> {
    const { view, config, machineId, log, signal } = this.#options;
    const askManagers = async (): Promise<undefined> => {
      const apis = managerAddresses(knownMembers(view)).map(({ api }) => api);
      await catchUp(enrollment, apis, signal);
    };
    const lacksKey = enrollment.authority && !enrollment.authorityOf(rotation.certificate);
    const isRelated = wantedAuthorities(enrollment.authorities, rotation).length > 0;
    const key =
      lacksKey && isRelated
        ? await this.#readKey(rotation).catch(async (error: unknown) => {
            // On an external etcd, a manager that returns can need the new CA to fetch the cluster key.
            await askManagers();
            if (enrollment.authorityOf(rotation.certificate) === undefined) throw error;
            return undefined;
          })
        : undefined;
    // A check-in may have changed the files, or the role, during that wait.
    const wanted = wantedAuthorities(enrollment.authorities, rotation);
    const [signer] = wanted;
    if (signer === undefined) return false;
    enrollment.trust(wanted, enrollment.authority && key);
    if (isSignedBy(enrollment.certificate, signer)) return true;
    const { authority } = enrollment;
    if (authority === undefined) await askManagers();
    else await enrollment.selfIssue(authority, machineId, config["certificate-lifetime"]);
    const isRenewed = isSignedBy(enrollment.certificate, signer);
    if (isRenewed) log.info({ generation: rotation.generation }, "has a certificate of the new CA");
    return isRenewed;
  }

  async #readKey({ certificate }: CaRotation): Promise<string> {
    const { store, keys, sealer } = this.#options;
    const unseal = sealer.unseal.bind(sealer);
    const found =
      (await readAuthorityBackup(store, keys, unseal, nextAuthorityKey(keys))) ??
      (await readAuthorityBackup(store, keys, unseal));
    if (found?.certificate === certificate) return found.key;
    throw new Error("cannot follow the rotation of the CA: the store lacks the new CA's key");
  }

  async #report({ generation, phase }: CaRotation): Promise<void> {
    const { store, keys, view, machineId, signal } = this.#options;
    const step = STEP_OF[phase];
    const known = view.records.authorityReport.get(machineId)?.value;
    if (known?.generation === generation && known.step === step) return;
    await sleep(RELOAD_MS, signal);
    const report = encodeRecord("authorityReport", { generation, step });
    const { revision } = await store.put(keys.of("authorityReport", machineId), report, { signal });
    await view.reaches(revision, signal);
  }
}
