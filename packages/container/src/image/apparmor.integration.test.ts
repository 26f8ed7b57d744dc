import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { temporaryDirectory } from "../../test/support.js";
import { AppArmorProfile } from "./apparmor.js";

const LIST = "sys/kernel/security/apparmor/profiles";
const LABEL = "proc/self/attr/apparmor/current";
const OTHER = "mosquitto (enforce)\n";
const OURS = "flotilla-container (enforce)\n";

/** A host with these files. By default, its parser records its input and lists the profile. */
async function hostWith(files, parser = `cat >>input; printf '${OURS}' >>${LIST}`) {
  const root = await temporaryDirectory();
  const write = (path, text) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o755 });
  };
  const all = { input: "", parser: `#!/bin/sh\ncd ${root}\n${parser}\n`, ...files };
  for (const [path, text] of Object.entries(all)) write(path, text);
  const findParser = () => (parser === null ? undefined : join(root, "parser"));
  const profile = new AppArmorProfile({ root, findParser });
  const warnings = [];
  const input = () => readFileSync(join(root, "input"), "utf8");
  return {
    write,
    warnings,
    input,
    loads: () => input().match(/^profile /gm)?.length ?? 0,
    prepare: () => profile.prepare((message) => warnings.push(message)),
  };
}

// apps/harness/test/vm/server.vm.test.ts has the real kernel and parser.
describe("the containers' AppArmor profile", () => {
  it("is loaded once for concurrent starts, and again after it was removed", async () => {
    const host = await hostWith({ [LIST]: OTHER, [LABEL]: "unconfined\n" });
    expect(await Promise.all([host.prepare(), host.prepare()])).toEqual([true, true]);
    expect([await host.prepare(), host.loads()]).toEqual([true, 1]);
    host.write(LIST, `${OTHER}not-${OURS}`);
    expect([await host.prepare(), host.loads()]).toEqual([true, 2]);
    expect(host.warnings).toEqual([]);
  });

  it("replaces the one of another release, or uses it if that fails", async () => {
    const host = await hostWith({ [LIST]: OURS });
    expect([await host.prepare(), host.loads()]).toEqual([true, 1]);
    const broken = await hostWith({ [LIST]: OURS }, "exit 1");
    expect([await broken.prepare(), broken.warnings]).toEqual([true, []]);
  });

  it.each([
    [{ "etc/apparmor.d/abi/3.0": "" }, /^abi <abi\/3.0>,\nprofile /],
    [{}, /^profile /],
  ])("names an ABI only if the host has it: %j", async (files, start) => {
    const host = await hostWith({ [LIST]: "", ...files });
    await host.prepare();
    expect(host.input()).toMatch(start);
  });

  it.each([
    ["AppArmor is off", {}, undefined],
    ["the host has neither profiles nor a parser", { [LIST]: "" }, null],
    ["this process is confined", { [LIST]: OTHER, [LABEL]: "daemon (enforce)\n" }, undefined],
  ])("is left out silently if %s", async (_, files, parser) => {
    const host = await hostWith(files, parser);
    expect([await host.prepare(), host.loads(), host.warnings]).toEqual([false, 0, []]);
  });

  it.each([
    [null, "apparmor_parser is missing; install the package apparmor"],
    ["echo Permission denied >&2; exit 243", "Permission denied"],
  ])("is left out with a warning if it cannot be loaded: %s", async (parser, reason) => {
    const host = await hostWith({ [LIST]: OTHER }, parser);
    expect(await host.prepare()).toBe(false);
    expect(host.warnings).toEqual([
      `cannot load the AppArmor profile flotilla-container, so the host's profiles may confine the container's programs: ${reason}`,
    ]);
  });
});
