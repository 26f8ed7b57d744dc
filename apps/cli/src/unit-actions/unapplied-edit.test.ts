import { join } from "node:path";
import { unitArgument } from "@flotilla/deploy/internal/units";
import { expect, it } from "vitest";
import { contextOf } from "../../test/context.js";
import { folderWith, service } from "../../test/folder.js";
import { putRequest } from "./desire.js";
import { reportUnappliedEdits } from "./unapplied-edit.js";

function clusterWith(...names: string[]) {
  const findUnit = async (name: string) =>
    names.includes(name) ? { name, content: service(), desired: "launched" } : undefined;
  return contextOf({ findUnit }).context;
}

it.each(["web@1", "web@2"])("reports that %s does not get its edited template", async (name) => {
  const context = clusterWith("web@.service", "web@1.service");
  const unappliedWith = async (text: string) => {
    const unit = unitArgument(join(folderWith({ "web@.service": text }), name));
    return (await putRequest(context, unit, "launched", { replace: true })).unapplied;
  };
  expect((await unappliedWith(service("Nice=1")))?.hint).toMatch(/deploy \S+web@.service/);
  expect(await unappliedWith(service().replaceAll("\n", "\r\n"))).toBeUndefined();
});

it("fails a restart that names an edited file, but not one that names only the unit", async () => {
  const context = clusterWith("web.service");
  const directory = folderWith({ "web.service": service("Nice=1") });
  await reportUnappliedEdits(context, [join(directory, "web")]);
  expect(context.failures).toEqual([]);
  await reportUnappliedEdits(context, [join(directory, "web.service")]);
  expect(context.failures).toMatchObject([{ code: "unit-differs" }]);
});
