import type { DockerSocketInfo, DockerSocketUser } from "@flotilla/client";
import { socketReaders, splitPins, withPins } from "@flotilla/client/internal";
import type { Supervisor } from "@flotilla/supervisor";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import { isConfined } from "../../state/capabilities/confined.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import { encodeRecord } from "../../state/records.js";
import { isInCopy } from "../../state/units/copy-pin.js";
import { type ParsedUnit, parseUnit } from "../../state/units/unit-models.js";
import type { FeatureContext } from "../feature.js";
import { grantedTo, listGrants } from "./access/grants.js";
import {
  accessOf,
  type ContainerFile,
  exceptionsOf,
  mayMountSocket,
  pinKeyOf,
  pinOf,
  scopeOf,
  socketMountOf,
} from "./access/mount.js";
import { type ChoiceOptions, choosePin, ENGINE_ROUTE } from "./access/resolver.js";
import { SETTINGS_NAME, settingOf, USES } from "./records.js";
import { readUsage, USAGE_ROUTE } from "./view/usage.js";

type Parts = Pick<FeatureContext, "store" | "keys"> &
  ChoiceOptions & { readonly supervisor: Supervisor };

const Settings = v.strictObject({ use: v.picklist(USES) });
const Plan = v.strictObject({
  units: v.pipe(
    v.array(v.strictObject({ name: v.string(), content: v.string() })),
    v.maxLength(100),
  ),
  isCopy: v.optional(v.boolean()),
});
const UnitNames = v.pipe(v.array(v.string()), v.maxLength(10_000));

/** Adds the routes of the cluster's setting, and those by which machines ask each other. */
export function socketRoutes(router: Router, parts: Parts): void {
  const { store, keys, view, models, supervisor, runsDocker } = parts;
  router
    .on("GET /flotilla/v1/docker-socket", async ({ response, caller: { project } }) => {
      const users = [...view.units].flatMap(([name, { value }]) => {
        const parsed =
          mayMountSocket(value.content) && !name.includes("@.") && models.get(name, value);
        return (parsed && userOf(parsed, value.content, parts)) || [];
      });
      const info = { use: settingOf(view), users, grants: listGrants(view) };
      const others = project !== undefined && {
        otherReaders: await otherReaders(project, info, parts),
      };
      sendJson(response, 200, { ...info, ...others });
    })
    .on("PUT /flotilla/v1/docker-socket", async ({ request, response }) => {
      const settings = checked(Settings, await readJson(request));
      const record = encodeRecord("dockerSocket", settings);
      await view.reaches(
        (await store.put(keys.of("dockerSocket", SETTINGS_NAME), record)).revision,
      );
      response.writeHead(204).end();
    })
    .on("POST /flotilla/v1/docker-socket/plan", async ({ request, response, caller }) => {
      const { units, isCopy = false } = checked(Plan, await readJson(request));
      const isScoped = isCopy || caller.project !== undefined;
      const planned = await Promise.all(units.map((one) => plannedUser(one, isScoped, parts)));
      // A limited caller's file can name another project, whose grants it must not learn.
      const isOwn = ({ project }: DockerSocketUser): boolean =>
        caller.project === undefined || project === undefined || project === caller.project;
      sendJson(response, 200, planned.filter((user) => user !== undefined).filter(isOwn));
    })
    .on(ENGINE_ROUTE, async ({ response }) => sendJson(response, 200, await runsDocker()))
    .on(
      USAGE_ROUTE,
      async ({ request, response }) => {
        const units = checked(UnitNames, await readJson(request));
        sendJson(response, 200, await readUsage(parts.machineId, supervisor, units));
      },
      { workers: true },
    );
}

/** Describes the other projects' services that see a project. It gives neither their names nor their number. */
async function otherReaders(
  project: string,
  { users, grants = [] }: DockerSocketInfo,
  { view, models }: Parts,
): Promise<NonNullable<DockerSocketInfo["otherReaders"]>> {
  const isOther = (one: { readonly project?: string }): boolean => one.project !== project;
  function imageOf({ unit }: DockerSocketUser): string {
    const file = view.units.get(unit)?.value;
    return (file && models.get(unit, file).model?.container?.image) ?? "";
  }
  const readers = await socketReaders(
    project,
    users.filter(isOther),
    grants.filter(isOther),
    imageOf,
  );
  const kinds = [false, true].flatMap((isGranted) =>
    [false, true].map((isProxy) => ({ isGranted, isProxy })),
  );
  return kinds.filter((kind) =>
    readers.some(
      ({ isGranted, isProxy }) => isGranted === kind.isGranted && isProxy === kind.isProxy,
    ),
  );
}

/** Returns the access that a file would get. That of a revision has pins, and a rollback keeps them. */
export async function plannedUser(
  { name, content }: { readonly name: string; readonly content: string },
  isForScoped: boolean,
  parts: Parts,
): Promise<DockerSocketUser | undefined> {
  const parsed = parseUnit(name, content);
  const { model } = parsed;
  if (model === undefined) return undefined;
  const { pins } = splitPins(content);
  const key = pinKeyOf(model);
  const isScoped = isForScoped || isConfined(content) || isInCopy(content);
  const isStored = Object.keys(pins).length > 0;
  const pin = await choosePin({ model, content, isScoped, isStored }, parts, pins[key]);
  const user = userOf(parsed, withPins(content, pin ? { [key]: pin } : {}), parts);
  return user && isScoped ? { ...user, scope: "project" } : user;
}

function userOf(
  { model, compose }: ParsedUnit,
  content: string,
  { view }: Parts,
): DockerSocketUser | undefined {
  const file: ContainerFile | undefined = model && { model, content };
  const use = settingOf(view);
  const access = file && accessOf(file, use, "");
  if (file === undefined || access === undefined) return undefined;
  const hostOn = use === "auto" ? exceptionsOf(pinOf(file) ?? "") : [];
  const granted = access === "host" ? [] : grantedTo(compose, view);
  return {
    unit: file.model.name.name,
    ...(compose && { service: compose.service, project: compose.project }),
    access: granted.includes("control") ? "control" : access,
    ...(granted.length > 0 && { granted }),
    scope: scopeOf(file),
    isExplicit: socketMountOf(file)?.requested !== undefined,
    ...(hostOn.length > 0 && { hostOn: hostOn.map((id) => nameOfMachine(view, id)) }),
  };
}
