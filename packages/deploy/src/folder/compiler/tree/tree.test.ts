// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of unit files
import { chmodSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { container, folderWith, service } from "../../../../test/folder.js";
import { loaded } from "../../../../test/loaded-folder.js";

const INTERNAL = "[Network]\nInternal=true\n";
const READ_ONLY = "[Container]\nReadOnly=true\n";
const TREE = {
  "private.network": INTERNAL,
  "container.d/harden.conf": READ_ONLY,
  "notes/notes.container": container("Network=private.network"),
};
const treeWith = (files: Record<string, string>): string => folderWith(files, "systemd");

it("applies a parent's network and drop-ins, from the top or from the subdirectory", () => {
  const top = treeWith(TREE);
  const [whole, part] = [loaded(top), loaded(join(top, "notes"))];
  expect(part.problems).toEqual([]);
  expect(part.model("notes.service").container).toMatchObject({
    readOnly: true,
    networks: [{ name: "systemd-private", internal: true }],
  });
  expect(whole.texts).toEqual(part.texts);
});

it("reads the units beside a subdirectory's Quadlet files, with paths from there", () => {
  const top = treeWith({
    "a/b/web.container": container("EnvironmentFile=web.env\nVolume=./conf:/conf:ro"),
    "a/b/web.env": "A=1\n",
    "a/b/tidy.service": service(),
    "a/avahi/smb.service": "<service-group/>",
    "a/b/web.container.d/old.container": container(),
    ".trash/old.container": container(),
  });
  const { names, problems, mounts, variables } = loaded(top);
  expect(problems).toEqual([]);
  expect(names).toEqual(["tidy.service", "web.service"]);
  expect(mounts).toMatchObject([{ source: join(top, "a/b/conf") }]);
  expect(variables.flatMap(({ values }) => [...values])).toEqual([["A", "1"]]);
});

it("orders drop-ins as Podman does, and names those that it would also apply", () => {
  const setting = (value) => `[Container]\nEnvironment=${value}\n`;
  const top = treeWith({
    "container.d/1.conf": setting("A=general"),
    "app/web.container.d/1.conf": setting("A=specific"),
    "container.d/2.conf": setting("B=outer"),
    "app/container.d/2.conf": setting("B=inner"),
    "other/container.d/3.conf": setting("C=other"),
    "app/web.container": container(),
  });
  const { model, problems } = loaded(join(top, "app"));
  expect(model("web.service").container.environment).toEqual({ A: "specific", B: "outer" });
  expect(problems).toEqual([expect.stringMatching(/^warning .*other.container.d.3.conf:1 Unlike/)]);
});

it.each([
  ["Network=proxy.network\n[Unit]\nRequires=proxy-network.service"],
  ["Network=systemd-proxy"],
])("finds another application's network for %j", (lines) => {
  const top = treeWith({
    "web/web.container": container(lines),
    "proxy/proxy.network": INTERNAL,
    "copy/proxy.network": `# A copy\n${INTERNAL}Label=a=b\n`,
    "broken/other.network": "[Network]\nInternal=ture\n",
  });
  const { model, problems } = loaded(join(top, "web"));
  expect(problems).toEqual([]);
  expect(model("web.service").container.networks).toMatchObject([{ internal: true }]);
  expect(model("web.service").unit.requires).toEqual([]);
});

it.each([
  [{}, "web.container:3 The folder's tree has no n.network"],
  [{ "../a/n.network": INTERNAL, "../b/n.network": "" }, "define n.network differently"],
  [{ "../n.network": "[Network]\nInternal=ture\n" }, "n.network:2 "],
  [{ "a/n.network": INTERNAL, "b/n.network": "" }, "defines this network differently"],
  [{ "a/d.volume": "", "b/d.volume": "" }, "would use the same data"],
  [{ "a/db.container": container(), "b/db.container": container() }, "also defines db.service"],
  [{ "x.service": service("[X-Folder]\nTree=maybe") }, "x.service:4 Tree=maybe is neither"],
])("refuses a network's user with %j", (files, error) => {
  const all = { "web.container": container("Network=n.network"), ...files };
  const { problems } = loaded(folderWith(all, "systemd/web"));
  expect(problems.filter((text) => text.startsWith("error")).join("\n")).toContain(error);
});

it("prefers a file to its namesake further down", () => {
  const top = treeWith({ "a.container": container(), "old/a.container": container("Exec=old") });
  const { model, problems } = loaded(top);
  expect(model("a.service").container.command).toBeUndefined();
  expect(problems).toEqual([expect.stringMatching(/^warning old.a.container:1 .* same name/)]);
});

describe("the search upwards", () => {
  const isHardened = (folder: string, others = {}, mode = 0o755): boolean => {
    const [top, ...inner] = folder.split("/");
    const files = { "container.d/a.conf": READ_ONLY, [join(...inner, "a.container")]: container() };
    const root = folderWith({ ...files, ...others }, top);
    chmodSync(root, mode);
    return loaded(join(root, ...inner)).model("a.service").container.readOnly;
  };

  it("reaches the parent, and a directory named systemd or a checkout within four levels", () => {
    expect(isHardened("apps/web")).toBe(true);
    expect(isHardened("apps/a/web")).toBe(false);
    expect(isHardened("apps/a/web", { ".git/HEAD": "" })).toBe(true);
    expect(isHardened("systemd/a/b/c/web")).toBe(true);
    expect(isHardened("systemd/a/b/c/d/web")).toBe(false);
  });

  it.skipIf(process.platform === "win32")("ends at a directory that anyone can write to", () => {
    expect(isHardened("systemd/web", {}, 0o1777)).toBe(false);
    const top = treeWith({ ...TREE, "notes/notes.container": container() });
    chmodSync(top, 0o777);
    expect(loaded(join(top, "notes")).problems.join()).toContain("another user can write to it");
  });

  it("is turned off by Tree=no", () => {
    expect(isHardened("systemd/web", { "web/b.service": service("[X-Folder]\nTree=no") })).toBe(
      false,
    );
  });
});

describe("a directory that a container can write to", () => {
  const PLANTED = { "data-1/deep/planted.container": container() };

  it.each([
    [{ "a.container": container("Volume=./data-1:/d:Z") }],
    [{ "a.container": container("Volume=.:/d") }],
    [{ "a.container": container("Mount=type=bind,src=./data-1,dst=/d") }],
    [{ "a@.container": container("Volume=./data-%i:/d") }],
    [{ "a.container": container(), "a.container.d/v.conf": "[Container]\nVolume=./data-1:/d" }],
    [{ "x/y/z/a.container": container("Volume=../../../data-1:/d") }],
    [{ "a.container": container(), "../b/b.container": container("Volume=../web/data-1:/d") }],
  ])("gives no unit with %j", (files) => {
    const { names } = loaded(folderWith({ ...files, ...PLANTED }, "systemd/web"));
    expect(names).not.toContain("planted.service");
  });

  it("is named if it has Quadlet files, and read if its mount is read-only", () => {
    const withMount = (options: string) =>
      loaded(
        treeWith({
          "a.container": container(`Volume=./d:/d${options}`),
          "d/b.container": container(),
        }),
      );
    expect(withMount("").problems).toEqual([
      expect.stringMatching(/not read, because .*a.container:3/),
    ]);
    expect(withMount(":ro").names).toContain("b.service");
  });

  it("is read with a warning if it is the folder itself", () => {
    const { problems } = loaded(treeWith({ "a.container": container("Volume=.:/app") }));
    expect(problems).toEqual([expect.stringMatching(/^warning .*lies in a writable mount/)]);
  });

  it("is recognised behind a variable", () => {
    const file = container("Volume=${D}:/d\n[Service]\nEnvironment=D=./data-1");
    const { problems } = loaded(treeWith({ "a.container": file, ...PLANTED }));
    expect(problems).toEqual([expect.stringMatching(/^error .*planted.container:1 A container/)]);
  });

  it("gives no drop-in from above", () => {
    const top = treeWith({ ...TREE, "files/f.container": container("Volume=../container.d:/d") });
    expect(loaded(join(top, "notes")).problems.join()).toMatch(
      /^error .*harden.conf:1 A container/,
    );
  });

  it.skipIf(process.platform === "win32").each([
    ["more", "data/inner", []],
    ["b.container", "data/inner/b.container", ["error"]],
    ["b.container", "data/hop", ["error"]],
    ["a.container.d", "data/inner", ["error"]],
    ["loop", ".", []],
  ])("is not trusted through a link from %s to %s", (link, target, errors) => {
    const top = treeWith({
      "a.container": container("Volume=./data:/d"),
      "data/inner/b.container": container(),
      "data/inner/x.conf": READ_ONLY,
      "safe.txt": container(),
    });
    symlinkSync("../safe.txt", join(top, "data/hop"));
    symlinkSync(target, join(top, link));
    const { names, problems } = loaded(top);
    expect(problems.flatMap((text) => /^error/.exec(text) ?? [])).toEqual(errors);
    if (errors.length === 0) expect(names).toEqual(["a.service"]);
  });
});
