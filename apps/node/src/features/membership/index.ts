import { sleep } from "@flotilla/internal";
import { backgroundTask } from "../../background-task.js";
import { NodeError } from "../../errors.js";
import type { Authority } from "../../pki/authority.js";
import { Enrollment } from "../../pki/enrollment.js";
import { clearPendingRecords, readPendingRecords } from "../../pki/pending-records.js";
import { MemberTable } from "../../state/membership/member-table.js";
import { knownMembers, managerAddresses } from "../../state/membership/member-view.js";
import { type Contributed, ExtensionPoint } from "../contributions.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { caFindings } from "./ca-rotation/findings.js";
import { startCaRotation } from "./ca-rotation/index.js";
import { rotationStatus } from "./ca-rotation/state.js";
import { recordOwnAddresses } from "./controller/addresses.js";
import { backUpAuthority } from "./controller/authority-backup.js";
import { VoterController } from "./controller/voter-controller.js";
import { credentialFindings } from "./findings.js";
import { certificateRoutes } from "./routes/certificate-routes.js";
import type { JoinGuard } from "./routes/context.js";
import { enrollmentRoutes } from "./routes/enrollment-routes.js";
import { joinTokenRoutes } from "./routes/join-token-routes.js";
import { memberRoutes } from "./routes/member-routes.js";

export { machineRemoved } from "./controller/admission.js";
export {
  authorityBackupKey,
  nextAuthorityKey,
  readAuthorityBackup,
} from "./controller/authority-backup.js";
export type { JoiningMachine } from "./routes/context.js";

/** The checks that a new machine must pass before it becomes a member. */
export const JOIN_GUARDS: ExtensionPoint<JoinGuard> = new ExtensionPoint();

const RETRY_MS = 1_000;

interface Needs {
  readonly secrets: Secrets;
}

/** Join tokens, certificates and machine roles. */
export const membershipFeature: FeatureDefinition<Feature, Needs> = {
  name: "membership",
  needs: { secrets: secretsFeature },
  capabilityUsers: {
    "ca-rotation": ({ records }) =>
      [...records.authority.values()].flatMap(({ value }) =>
        value.phase === "done" ? [] : "the rotation of the CA",
      ),
  },
  open: openMembership,
};

async function openMembership(
  context: FeatureContext,
  { secrets }: Needs,
  contributed: Contributed,
): Promise<Feature> {
  const { config, directory, store, keys, view, models, peers, machineId } = context;
  const log = context.log.child({ part: "membership" });
  const enrollment = new Enrollment(directory.path);
  const isEnrolled = config["api-cert-file"] === enrollment.certFile;
  const member = isEnrolled ? context.member.member : undefined;
  const isManager = isEnrolled && !context.member.isWorker;
  const table = new MemberTable(store, keys);
  const closing = new AbortController();
  let voters: VoterController | undefined;
  let rotation: AsyncDisposable | undefined;
  let written: Promise<void> | undefined;

  async function authority(): Promise<Authority> {
    if (!isEnrolled) {
      throw new NodeError("not-found", "this cluster was not created by flotillad init", {
        hint: "it has no built-in CA; manage its store with `flotilla member`",
      });
    }
    if (view.isSaved) throw new NodeError("store-unavailable", "the store has no quorum");
    await written;
    const found = isManager ? enrollment.authority : undefined;
    if (found !== undefined) return found;
    const apis = managerAddresses(knownMembers(view)).map(({ api }) => api);
    throw new NodeError("store-unavailable", `${config.name} is not a manager`, {
      hint: `use a manager: ${apis.join(", ")}`,
    });
  }

  async function writePendingRecords(): Promise<void> {
    const { signal } = closing;
    while (!signal.aborted) {
      const task = backgroundTask(log, "write the records of the set-up");
      try {
        for (const [key, value] of Object.entries(readPendingRecords(enrollment))) {
          await store.put(key, value, { signal });
        }
        clearPendingRecords(enrollment);
        const own = { id: machineId, addresses: enrollment.state.addresses };
        await recordOwnAddresses(member, table, own, signal);
        task.succeeded();
        return;
      } catch (error) {
        if (signal.aborted) return;
        task.failed(error);
        await sleep(RETRY_MS, signal);
      }
    }
  }

  return {
    capabilities: [
      ...(isManager ? (["manager"] as const) : []),
      ...(isEnrolled ? (["ca-rotation"] as const) : []),
    ],
    checks: {
      cluster: () => [
        ...caFindings(rotationStatus(view, Date.now())),
        ...credentialFindings(view, Date.now()),
      ],
    },
    start({ router }) {
      const storeMembers = context.member.isForeign ? undefined : context.member.members;
      const { sealer } = secrets;
      const { signal } = closing;
      const membership = {
        config,
        directory,
        store,
        keys,
        view,
        models,
        peers,
        machineId,
        sealer,
        signal,
        storeMembers,
        table,
        enrollment,
        joinGuards: contributed.to(JOIN_GUARDS),
        log,
        authority,
      };
      for (const add of [enrollmentRoutes, memberRoutes, joinTokenRoutes, certificateRoutes]) {
        add(router, membership);
      }
      rotation = startCaRotation(router, membership, isEnrolled);
      if (!isManager) return;
      written = writePendingRecords();
      voters = member && new VoterController({ member, table, view, log });
      void backUpAuthority({ store, keys, sealer, enrollment, log, signal });
    },
    async close() {
      closing.abort();
      await Promise.all([
        voters?.[Symbol.asyncDispose](),
        rotation?.[Symbol.asyncDispose](),
        written,
      ]);
    },
  };
}
