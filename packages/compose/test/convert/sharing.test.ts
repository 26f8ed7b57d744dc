import { describe, expect, it } from "vitest";
import { convert, load, memoryFiles } from "./support.js";

const HERE = { localMachine: { id: "m1", canRun: () => true } };

/** A file whose services have these mounts. Other keys follow a `|`. */
function project(services: Record<string, string>): string {
  const lines = Object.entries(services).map(([name, text]) => {
    const [mounts, keys = ""] = text.split(" | ");
    return `  ${name}: { image: a, volumes: ${JSON.stringify(mounts.split(" "))}, ${keys} }`;
  });
  return `services:\n${lines.join("\n")}`;
}

/** A service's volumes, as `NAME[/SUBPATH]:TARGET`. */
const volumesOf = (result, service: string) =>
  result
    .model(service)
    .container.volumes.map(
      ({ name, subpath, destination }) =>
        `${name.replace("shop.bind.", "")}${subpath ? `/${subpath}` : ""}:${destination}`,
    );

/** The options that describe the cluster after `up` has applied a conversion. */
const after = ({ services }) => ({
  deployed: new Map(services.map(({ unit, content }) => [unit, content])),
  existingVolumes: new Set(services.flatMap(({ volumes }) => volumes)),
});
const contents = ({ services }) => services.map(({ content }) => content);

describe("on a machine of the cluster", () => {
  it.each([
    ["./data:/data", {}, true],
    ["./config:/app/config", { "config/app.ini": "x" }, true],
    ["./inbox:/inbox:ro", {}, true],
    ["./photos:/photos:ro", { "photos/a.jpg": "x" }, true],
    ["./app.db:/app.db", { "app.db": "x" }, true],
    ["./state.json:/app/state.json", { "state.json": "x" }, true],
    ["./state.json:/app/state.json:ro", { "state.json": "x" }, false],
    ["./state.json:/app/state.json | scale: 2", { "state.json": "x" }, false],
    ["./a.json:/etc/a.json", { "a.json": "x" }, false],
    ["./a.yml:/app/a.yml", { "a.yml": "x" }, false],
    ["./html:/html:ro", { "html/a": "x".repeat(9e6) }, true],
    ["./conf:/etc/a:ro", { "conf/a.conf": "x" }, false],
    ["./a.conf:/etc/a.conf", { "a.conf": "x" }, false],
    ["./html:/html | scale: 2", { "html/index.html": "x" }, false],
  ])("%s is used in place or uploaded", async (mounts, files, inPlace) => {
    const { binds } = await convert(project({ web: mounts }), files, HERE);
    expect(binds).toMatchObject([{ inPlace, action: inPlace ? "pin" : "upload" }]);
  });

  it("copies a path that is pinned already, by choice, or for another machine", async () => {
    const text = project({ web: "./data:/data" });
    const results = await Promise.all([
      convert(text, {}, { ...HERE, existingVolumes: new Set(["shop.bind.data"]) }),
      convert(`${text}\nx-flotilla: { binds: { ./data: pin } }`, {}, HERE),
      convert(text, {}, { localMachine: { id: "m1", canRun: () => false } }),
    ]);
    for (const { binds } of results)
      expect(binds).toMatchObject([{ action: "pin", inPlace: false }]);
  });
});

it.each([
  [{}, HERE],
  [HERE, {}],
])("changes no unit when the next up runs elsewhere", async (first, second) => {
  const text = project({
    a: "./data:/data ./config:/app/config ./static:/static ./inbox:/in:ro /srv/a:/a",
    b: "./data/media:/media ./static:/static:ro /srv/b:/b:ro",
  });
  const files = { "config/app.ini": "x", "static/a.css": "x" };
  const before = await convert(text, files, { ...first, deployed: new Map() });
  const later = await convert(text, files, { ...second, ...after(before) });
  expect(contents(later)).toEqual(contents(before));
});

describe("nested paths", () => {
  const both = project({ writer: "./data:/data", reader: "./data/media:/media:ro" });

  it("share the outer volume, also after its own mount is removed", async () => {
    const first = await convert(both, { "data/media/a.png": "x" });
    expect(volumesOf(first, "reader")).toEqual(["data/media:/media"]);
    const alone = await convert(project({ reader: "./data/media:/media:ro" }), {}, after(first));
    expect(volumesOf(alone, "reader")).toEqual(["data/media:/media"]);
  });

  it("show an existing volume through a directory that is mounted later", async () => {
    const first = await convert(project({ reader: "./data/media:/media" }));
    const [media] = volumesOf(first, "reader");
    const second = await convert(both, {}, after(first));
    const expected = ["data.outer:/data", media.replace(":/media", ":/data/media")];
    expect(volumesOf(second, "writer")).toEqual(expected);
    const { existingVolumes } = after(second);
    expect(volumesOf(await convert(both, {}, { existingVolumes }), "writer")).toEqual(expected);
  });

  it("keep two volumes that both have data, and warn", async () => {
    const { existingVolumes } = after(await convert(project({ reader: "./data/media:/media" })));
    const result = await convert(
      both,
      {},
      { existingVolumes: existingVolumes.add("shop.bind.data") },
    );
    expect(volumesOf(result, "writer")).toEqual(["data:/data"]);
    expect(result.notices[0].message).toMatch(
      /\.\/data\/media .* writer sees another copy .* \.\/data$/,
    );
  });

  it("show a volume inside an upload, unless the service hides it", async () => {
    const text = project({
      db: "./site/db:/var/lib/db",
      backup: "./site:/site:ro",
      web: "./site:/site:ro /site/db",
    });
    const result = await convert(text, { "site/index.html": "x", "site/db/rows": "y" });
    const [{ name }] = result.model("db").container.volumes;
    expect(result.model("backup").container.volumes).toMatchObject([
      { name, destination: "/site/db", readOnly: true },
    ]);
    expect(`${result.of("backup").files[0].value}`).toBe("x");
    expect(result.of("web").volumes).toEqual([]);
  });

  it("are found through symbolic links", async () => {
    const resolve = async (path) => path.replace("/app/link", "/app/data/media");
    const text = project({ writer: "./data:/data", reader: "./link:/media" });
    const result = await convert(text, {}, { files: { ...memoryFiles({}), resolve } });
    expect(volumesOf(result, "reader")).toEqual(["data/media:/media"]);
  });
});

describe("a path below ~", () => {
  const text = project({ web: "~/appdata:/data" });

  it("has the same volume wherever the project is", async () => {
    const names = ["/app", "/home/me", "/home/me/a/b"].map(async (cwd) =>
      volumesOf(await convert(text, {}, { cwd }), "web"),
    );
    expect(new Set((await Promise.all(names)).flat()).size).toBe(1);
  });

  it("keeps the volume that was named after an earlier place of the project", async () => {
    const former = await convert(project({ web: "../home/me/appdata:/data" }));
    const { existingVolumes } = after(former);
    const moved = await convert(text, {}, { cwd: "/srv/a/b", existingVolumes });
    expect(volumesOf(moved, "web")).toEqual(volumesOf(former, "web"));
  });
});

describe("uploads", () => {
  it("are shared through one volume per version if a service can write to them", async () => {
    const text = project({ app: "./static:/static", proxy: "./static:/srv:ro" });
    const first = await convert(text, { "static/a.css": "1" });
    expect(first.of("proxy").volumes).toEqual(first.of("app").volumes);
    const second = await convert(text, { "static/a.css": "2" }, after(first));
    expect(second.of("app").volumes).not.toEqual(first.of("app").volumes);
    expect(second.notices[0].message).toContain(first.of("app").volumes[0]);
    expect(second.notices[0].message).not.toContain("volume rm");
  });

  it("stay apart, with a warning, if a service needs several machines", async () => {
    const text = project({
      app: "./static:/static",
      proxy: "./static:/srv | scale: 2, ports: ['80:80']",
    });
    const { of, notices } = await convert(text, { "static/a.css": "1" });
    expect(of("app").volumes).toEqual([]);
    expect(notices[0].message).toContain("its own copy of ./static");
  });

  it("follow a read-only path that was missing at first", async () => {
    const text = project({ web: "./certs:/certs:ro" });
    const later = await convert(text, { "certs/a.pem": "x" }, after(await convert(text)));
    expect(`${later.of("web").files[0].value}`).toBe("x");
  });

  it("are not chosen for a path that a service of another profile writes to", async () => {
    const text = project({ web: "./certs:/certs:ro", certbot: "./certs:/out | profiles: [tools]" });
    const wholeProject = await load(text.replace("profiles: [tools]", ""));
    expect((await convert(text, {}, { wholeProject })).binds).toMatchObject([{ action: "pin" }]);
  });
});

it("keeps the file of a volume when another checkout lacks it", async () => {
  const text = project({ web: "./app.db:/app.db" });
  const first = await convert(text, { "app.db": "x" });
  expect(volumesOf(await convert(text, {}, after(first)), "web")).toEqual([
    "app.db/content:/app.db",
  ]);
});

it.each([
  [{ a: "/srv/x:/x", b: "/srv/x/y:/y:ro" }, {}, "any"],
  [{ b: "/srv/x:/x:ro" }, HERE, "m1"],
  [{ b: "/srv/x:/x:ro" }, {}, undefined],
  [{ b: "/etc/localtime:/etc/localtime:ro /usr/share/fonts:/fonts:ro" }, HERE, undefined],
  [{ b: "/srv/x:/x | scale: 2, ports: ['80:80']" }, HERE, undefined],
])("keeps %j with the paths of a machine", async (services, options, home) => {
  const { content } = (await convert(project(services), {}, options)).of("b");
  expect(/^Home=(.*)/m.exec(content)?.[1]).toBe(home);
  if (home) expect(content).toContain("Sticky=yes");
});
