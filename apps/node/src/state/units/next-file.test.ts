import { dockerId } from "@flotilla/client/internal/docker";
import { expect, it } from "vitest";
import { nextFile } from "./next-file.js";

const name = "shop-web@1.service";
const content = "[Container]\nImage=localhost/web\n";

function cluster() {
  const view = { units: new Map(), revision: 1 };
  function deploy(hash: string): string {
    const value = nextFile(view, name, { content, hash });
    view.units.set(name, { value });
    view.revision++;
    return dockerId({ unit: { name, ...value, global: false }, state: undefined });
  }
  return { units: view.units, deploy };
}

it("gives a container a new ID after a rollback, and after its removal", () => {
  const { units, deploy } = cluster();
  const ids = [deploy("a"), deploy("b"), deploy("a")];
  units.clear();
  expect(new Set([...ids, deploy("a")]).size).toBe(4);
});

it("keeps the ID in a change in place, also one that an earlier release has given", () => {
  const { units, deploy } = cluster();
  expect(deploy("a")).toBe(deploy("a"));

  units.set(name, { value: { content, hash: "a" } });
  expect(deploy("a")).toBe(
    dockerId({ unit: { name, hash: "a", global: false }, state: undefined }),
  );
});
