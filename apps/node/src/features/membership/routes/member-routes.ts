import type { MemberInfo } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { flagOption } from "../../../api/query.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { claimsOn } from "../../../state/data/claims.js";
import { MachineData } from "../../../state/data/machine-data.js";
import type { MemberRecord, Members } from "../../../state/membership/member-table.js";
import { knownMembers, runningManagers } from "../../../state/membership/member-view.js";
import { checkDemotion, checkOtherManager, checkPromotion } from "../controller/admission.js";
import { type Seat, storeRoleOf } from "../controller/seats.js";
import { listSeats, type MembershipContext } from "./context.js";
import { removalHint } from "./removal-hint.js";

const RoleSchema = v.strictObject({ role: v.picklist(["manager", "worker"]) });

/** Adds the routes that list, promote, demote and remove machines. */
export function memberRoutes(router: Router, context: MembershipContext): void {
  const { view } = context;
  router
    .on("GET /flotilla/v1/members", async ({ response, signal }) => {
      const members = knownMembers(view);
      const seats = await listSeats(context, members, { signal, serializable: true });
      const infos = [...members].map(([id, record]) => infoOf(id, record, seats, context));
      sendJson(
        response,
        200,
        infos.sort((a, b) => a.name.localeCompare(b.name)),
      );
    })
    .on("PUT /flotilla/v1/members/:id/role", async (call) => {
      const { role } = checked(RoleSchema, await readJson(call.request));
      await change(context, call, async (record, members) => {
        if (record.removed) throw new NodeError("not-found", `machine ${record.name} was removed`);
        if (record.role === role) return record;
        if (role === "manager") checkPromotion(members, record);
        else await checkLeaving(context, call, record, members);
        // Promoting cancels a removal that has not completed.
        const { removing: _, ...rest } = record;
        return { ...rest, role };
      });
    })
    .on("DELETE /flotilla/v1/members/:id", (call) =>
      change(context, call, async (record, members) => {
        if (record.removed) return record;
        if (!flagOption(call.query, "force") && !record.removing)
          refuseDataLoss(context, idOf(call), record);
        const seats = await listSeats(context, members, call);
        const { store } = storeRoleOf(seats, idOf(call));
        if (record.role === "worker" && store === undefined) return { ...record, removed: true };
        if (record.role === "manager") await checkLeaving(context, call, record, members);
        if (context.storeMembers === undefined) return { ...record, role: "worker", removed: true };
        // Locking a voter out at once could cost the quorum that its removal needs.
        return { ...record, role: "worker", removing: true };
      }),
    );
}

async function change(
  context: MembershipContext,
  call: Call,
  decide: (record: MemberRecord, members: Members) => Promise<MemberRecord>,
): Promise<void> {
  const { signal, response, caller } = call;
  const id = idOf(call);
  await context.authority();
  const { record, revision } = await context.table.update(
    id,
    (members) => {
      const known = members.get(id);
      if (known !== undefined) return decide(known, members);
      throw new NodeError("not-found", `there is no machine ${id}`, {
        hint: "flotilla machine ls lists them",
      });
    },
    signal,
  );
  const { name: machineName, role, removed, removing } = record;
  const what = { machineName, role, removed: removed ?? removing, by: caller.name };
  if (revision > 0) context.log.info(what, "changed a machine's membership");
  await context.view.reaches(revision);
  response.writeHead(204).end();
}

function refuseDataLoss(
  { view, models }: MembershipContext,
  id: string,
  { name }: MemberRecord,
): void {
  const [claim] = claimsOn(view, `machine:${id}`);
  if (claim !== undefined) {
    const message = `cannot remove ${name}: it is in use by ${claim.what}`;
    throw new NodeError("membership-conflict", message, { hint: claim.hint });
  }
  const data = new MachineData(view, models).on(id);
  if (data.length === 0) return;
  const held = data.map(({ what }) => what).join(", ");
  throw new NodeError("membership-conflict", `cannot remove ${name}: it holds ${held}`, {
    hint: removalHint(name, view.machines.has(id), data),
  });
}

async function checkLeaving(
  context: MembershipContext,
  call: Call,
  record: MemberRecord,
  members: Members,
): Promise<void> {
  const [id, running] = [idOf(call), runningManagers(context.view)];
  if (context.storeMembers === undefined) checkOtherManager(id, record, members, running);
  else checkDemotion(id, record, await listSeats(context, members, call), running);
}

function idOf({ parameters }: Call): string {
  return parameters["id"] ?? "";
}

function infoOf(
  id: string,
  record: MemberRecord,
  seats: readonly Seat[],
  { view, storeMembers }: MembershipContext,
): MemberInfo {
  const { name, role, ip, api, joinedAt } = record;
  const part = storeRoleOf(seats, id);
  const live = view.machines.get(id)?.value;
  const isManager = role === "manager";
  const isSettled =
    !record.removing &&
    live?.capabilities !== undefined &&
    hasCapability(live, "manager") === isManager &&
    (storeMembers === undefined || (part.store !== undefined) === isManager);
  const running = isSettled && !live?.handedOver ? "up" : "changing";
  const isDown = live === undefined || (isSettled && live.handedOver);
  const state = record.removed ? "removed" : isDown ? "down" : running;
  const version = isDown ? undefined : live?.version;
  const endpoint = view.records.underlayLink.get(id)?.value.endpoint;
  const distant = record.distant && {
    distant: { exposed: record.distant.exposed, ...(endpoint && { endpoint }) },
  };
  return {
    id,
    name,
    role,
    state,
    ...part,
    ip,
    api,
    joinedAt,
    ...(version && { version }),
    ...distant,
  };
}
