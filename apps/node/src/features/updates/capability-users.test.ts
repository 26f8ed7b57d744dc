import { CAPABILITIES } from "@flotilla/internal";
import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { capabilityUsers } from "../../daemon/features.js";
import { usersOf } from "./capability-users.js";

it("has a lookup for exactly the capabilities on which records depend", async () => {
  const { view } = await startImageState("m1");
  const names = Object.keys(CAPABILITIES);
  expect(names.filter((name) => capabilityUsers(name, view) !== undefined)).toEqual(
    names.filter((name) => CAPABILITIES[name] === "records"),
  );
  const unknown = [...names, "of-a-newer-release"].filter(
    (name) => usersOf(name, { id: "m1" }, view, capabilityUsers) === undefined,
  );
  expect(unknown).toEqual(["of-a-newer-release"]);
});

it("names data that no unit's file mentions", async () => {
  const { view, put } = await startImageState("m1");
  await put("volumeCopy", "db@0123456789abcdef/m1", { snapshots: true });
  await put("volumeCopy", "media@0123456789abcdef/m1", { path: "/srv/media" });
  expect(capabilityUsers("snapshots", view)).toEqual(["volume db"]);
});
