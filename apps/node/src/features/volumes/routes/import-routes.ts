// A program on a machine can fill a directory beside its volumes, which then becomes a volume by one
// rename. Unlike a restore, this takes the same short time for any amount of data.

import { json } from "node:stream/consumers";
import type { ImportDirectory, MoveResult, PostImport } from "@flotilla/client";
import { readOutcome } from "@flotilla/client/internal";
import { isVolumeName } from "@flotilla/units/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { streamJob } from "../../../api/job-stream.js";
import { type Router, readJson } from "../../../api/router.js";
import { unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { stickyRecord } from "../controller/binder.js";
import { anonymousName, type CopyName, newCopyId } from "../copies.js";
import type { VolumeMove } from "../placement.js";
import { copyOf, type PeerContext } from "./peer-routes.js";
import { type ChangeContext, replaceable, runMove, targetMachine } from "./volume-changes.js";
import { volumeName } from "./volume-name.js";

type ImportContext = ChangeContext & PeerContext;

const BASE = "/flotilla/v1/local";

const PostImportSchema = v.strictObject({
  machine: v.string(),
  entry: v.pipe(v.string(), v.check(isVolumeName, "expected a name in the import directory")),
  owner: v.exactOptional(v.strictObject({ unit: v.string(), destination: v.string() })),
});

/** Adds the routes that turn a prepared directory of a machine into a volume. */
export function importRoutes(router: Router, context: ImportContext): void {
  const { view, machineId } = context;
  router
    .on("GET /flotilla/v1/import-directories/:machine", async (call) => {
      const machine = targetMachine(context, call.parameters["machine"] ?? "");
      sendJson(call.response, 200, await directoryOn(context, machine, call.signal));
    })
    .on(`GET ${BASE}/import-directory`, async (call) => {
      sendJson(call.response, 200, await directoryOn(context, machineId, call.signal));
    })
    .on("POST /flotilla/v1/volumes/:name/import", async (call) => {
      const name = volumeName(call);
      const body = checked(PostImportSchema, await readJson(call.request));
      checkOwner(name, body);
      await view.refresh();
      await streamJob(call.response, () => importVolume(context, name, body, call.signal));
    })
    .on(`POST ${BASE}/volumes/:name/:id/import`, async (call) => {
      const copy = copyOf(call);
      const body = checked(PostImportSchema, await readJson(call.request));
      await streamJob(call.response, () => importCopy(context, machineId, copy, body, call.signal));
    });
}

async function importVolume(
  context: ImportContext,
  name: string,
  request: PostImport,
  signal: AbortSignal,
): Promise<MoveResult> {
  const { owner } = request;
  const machine = targetMachine(context, request.machine);
  const current = () => replaceable(context, name, { machine, replace: true });
  const replaced = current();

  const id = newCopyId();
  await importCopy(context, machine, { name, id }, request, signal);
  await context.view.refresh();

  // The move names no `previous` copy, so the replaced one stays as an orphan.
  const plan = (): VolumeMove => ({
    to: machine,
    units: current()?.units ?? [],
    volumes: [{ name, id, fetch: false, ...(owner && { owner }) }],
  });
  const result = await runMove(context, plan, signal);
  if (owner) await startFirstOn(context, owner.unit, machine);

  const hadData = replaced !== undefined && replaced.state !== "pending";
  return { ...result, ...(hadData && { kept: `${name}@${replaced.id}` }) };
}

async function importCopy(
  { machineId, local, peers }: ImportContext,
  machine: string,
  copy: CopyName,
  body: PostImport,
  signal: AbortSignal,
): Promise<void> {
  if (machine === machineId) {
    await local.disk.import(copy, body.entry);
    return local.announce(copy, body.owner);
  }
  const route = `POST ${BASE}/volumes/${copy.name}/${copy.id}/import` as const;
  await readOutcome(await peers.open(machine, { route, body, signal }));
}

/** Keeps a unit from starting elsewhere with an empty anonymous volume. */
async function startFirstOn(
  { view, store, keys }: ImportContext,
  unit: string,
  machine: string,
): Promise<void> {
  const key = keys.of("sticky", unit);
  const record = encodeRecord("sticky", { ...stickyRecord(view, machine), untilStart: true });
  const home = view.records.sticky.get(unit);
  const replaced = home?.value.anonymous ? home.modRevision : 0;
  await store.txn({ compare: [unchanged(key, replaced)], success: [putOp(key, record)] });
}

async function directoryOn(
  { machineId, local, peers }: ImportContext,
  machine: string,
  signal: AbortSignal,
): Promise<ImportDirectory> {
  if (machine === machineId) return local.disk.directories;
  const route = `GET ${BASE}/import-directory` as const;
  return (await json(await peers.open(machine, { route, signal }))) as ImportDirectory;
}

function checkOwner(name: string, { owner }: PostImport): void {
  if (owner === undefined) return;
  const expected = anonymousName(unitName({ name: owner.unit }).name, owner.destination);
  if (name === expected) return;
  throw new NodeError("bad-request", `cannot import ${name}: its owner would use ${expected}`);
}
