import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { canMount } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  discoverKeys,
  exportAci,
  type ImportOptions,
  isolationOf,
  loadAci,
  pullAci,
  readOpenPgpKeys,
} from "../../src/aci/index.js";
import type { ImageStore } from "../../src/index.js";
import { formatReference, parseReference, tryParseReference } from "../../src/registry/names.js";
import { installed } from "../support/host.js";
import { expectFailure, useScratch } from "../support/stores.js";
import { aciOf, gpgAt, idOf, labelsOf, rootfsOf, siteOf, tarOf } from "./support.js";

const scratch = useScratch();
let store: ImageStore;
beforeAll(async () => {
  store = await scratch.open({ platform: { os: "linux", architecture: "arm64" } });
});

const APP = { exec: ["/bin/app", "-v"], user: "root", group: "0" };
const INDEX = {
  "https://a.test/?ac-discovery=1":
    '<meta name="ac-discovery" content="a.test https://files.test/{name}-{version}.{ext}">',
};
const urlOf = (name: string, version = "latest") =>
  `https://files.test/a.test/${name}-${version}.aci`;
const needs = (...names: string[]) => ({
  dependencies: names.map((name) => ({ imageName: `a.test/${name}` })),
});

type Options = Partial<ImportOptions> & { signature?: Buffer };
const load = (file: Buffer, options: Options = {}) =>
  loadAci(store, Readable.from([file]), { keys: "skip", ...siteOf({}), ...options });
const pull = (name: string, pages: Parameters<typeof siteOf>[0], options: Options = {}) =>
  pullAci(store, `aci://${name}`, { keys: "skip", ...siteOf(pages), ...options });

it("parses references", () => {
  const canonical = (text: string) => formatReference(parseReference(text));
  expect(canonical("aci://a.test:8443/x/y:1.0+git")).toBe("aci://a.test/x/y:1.0+git");
  expect(canonical("aci://hello:2")).toBe("aci://hello:2");
  expect(canonical("aci://docker.io/x")).toBe("aci://docker.io/x:latest");
  for (const bad of ["", "A.test/x", "a.test/x/", "a.test/../x", "a.test:0/x", "a/x:1,os=linux"]) {
    expect(tryParseReference(`aci://${bad}`), bad).toBeUndefined();
  }
});

describe("loading", () => {
  it.skipIf(!installed("xz", "bzip2"))("gives one digest for every compression", async () => {
    const tar = aciOf("a.test/app", { app: APP, labels: labelsOf({ version: "1" }) }, { a: "1" });
    const { image, reference } = await load(tar);
    expect(reference).toBe("aci://a.test/app:1");
    expect(image.config.config).toMatchObject({
      Cmd: APP.exec,
      User: "0:0",
      Env: expect.arrayContaining(["AC_APP_NAME=app"]),
      Labels: { "flotilla.aci.id": idOf(tar) },
    });
    for (const program of ["gzip", "bzip2", "xz"]) {
      const file = execFileSync(program, { input: tar });
      expect((await load(file)).image.digest, program).toBe(image.digest);
      await expectFailure(load(file.subarray(0, -9)), "invalid-archive", /damaged or truncated/);
    }
  });

  const root = ["rootfs", { type: "directory" }] as [string, { type: "directory" }];
  it.each([
    [/no manifest/, tarOf([root])],
    [/no rootfs/, tarOf([])],
    [/"other" is outside rootfs/, aciOf("a", {}, { "../other": "" })],
    [/"\.\.\/x" is outside rootfs/, aciOf("a", {}, { "../../x": "" })],
    [/"manifest" is outside/, aciOf("a", {}, { x: { type: "hardlink", linkTarget: "manifest" } })],
    [/"rootfs\/x" twice/, aciOf("a", {}, { x: "1", "./x": "2" })],
    [/rootfs is not a directory/, tarOf([["rootfs", { type: "symlink", linkTarget: "/" }]])],
    [/reserve \.wh\. names/, aciOf("a", {}, { ".wh.x": "" })],
    [/field "name"/, aciOf("Upper")],
    [/field "app.user": missing/, aciOf("a", { app: { group: "0" } })],
    [/damaged header/, Buffer.alloc(2048, "x")],
  ])("refuses an archive: %s", async (message, file) => {
    await expect(load(file)).rejects.toThrow(message);
  });
});

describe("isolators", () => {
  const read = async (isolators: Record<string, unknown>) => {
    const app = {
      ...APP,
      isolators: Object.entries(isolators).map(([name, value]) => ({ name, value })),
    };
    return isolationOf((await load(aciOf("a", { app }))).image.config.config);
  };

  it("only restrict, and are reported if they have no effect", async () => {
    const isolation = await read({
      "resource/memory": { request: "1M", limit: "123Mi" },
      "resource/cpu": { limit: "250m" },
      "resource/block-iops": { default: true, limit: "1000" },
      "os/linux/capabilities-retain-set": { set: ["CAP_KILL", "CAP_SYS_ADMIN"] },
      "os/linux/seccomp-remove-set": { set: ["mkdir"], errno: "ENOTSUP" },
      "os/linux/no-new-privileges": false,
    });
    expect(isolation).toEqual({
      memoryMaxBytes: 128_974_848,
      cpuQuotaPercent: 25,
      droppedCapabilities: expect.arrayContaining(["CAP_CHOWN", "CAP_SETUID"]),
      systemCalls: { mode: "deny", calls: ["mkdir"], outcome: 95 },
      notApplied: [
        "the request of resource/memory",
        "resource/block-iops",
        "CAP_SYS_ADMIN of os/linux/capabilities-retain-set (needs AddCapability=)",
        "os/linux/no-new-privileges=false (needs NoNewPrivileges=false)",
      ],
    });
    expect(isolation?.droppedCapabilities).not.toContain("CAP_KILL");
  });

  it("are refused if they are malformed or conflict", async () => {
    await expect(read({ "resource/memory": { limit: "lots" } })).rejects.toThrow(/not a quantity/);
    const set = { set: ["read"] };
    const both = { "os/linux/seccomp-remove-set": set, "os/linux/seccomp-retain-set": set };
    await expect(read(both)).rejects.toThrow(/os\/linux\/seccomp appears more than once/);
  });
});

describe.skipIf(!canMount)("dependencies", () => {
  it("are rendered depth first, each through its own whitelist", async () => {
    const link = { type: "symlink", linkTarget: "d" } as const;
    const { image } = await pull("a.test/a", {
      ...INDEX,
      [urlOf("a")]: aciOf("a.test/a", needs("b", "c"), { a: "a", "link/own": "a" }),
      [urlOf("b")]: aciOf("a.test/b", needs("d"), { a: "b", x: "b", y: "b" }),
      [urlOf("c")]: aciOf(
        "a.test/c",
        { ...needs("d"), pathWhitelist: ["/x", "/c/kept"] },
        { "c/kept": "c", "c/dropped": "c" },
      ),
      [urlOf("d")]: aciOf("a.test/d", {}, { x: "d", y: "d", "d/file": "d", link }),
    });
    expect(await rootfsOf(store, image)).toEqual({
      "/a": "a",
      "/x": "d",
      "/y": "b",
      "/c": "directory",
      "/c/kept": "c",
      "/d": "directory",
      "/d/file": "d",
      "/link": "directory",
      "/link/own": "a",
    });
  });

  it("must have the stated image ID, size and labels", async () => {
    const noise = randomBytes(4000).toString("hex");
    const base = aciOf("a.test/base", { labels: labelsOf({ env: "prod" }) }, { noise });
    const file = gzipSync(base);
    const loadWith = (fields: object) =>
      load(
        aciOf("app", { dependencies: [{ imageName: "a.test/base", ...fields }] }),
        siteOf({ ...INDEX, [urlOf("base")]: file }),
      );
    await loadWith({ imageID: idOf(base), size: file.length, labels: labelsOf({ env: "prod" }) });
    await loadWith({ size: base.length });
    await expectFailure(loadWith({ imageID: idOf(file) }), "digest-mismatch", /image ID is/);
    await expectFailure(loadWith({ size: file.length + 1 }), "digest-mismatch", /its size is/);
    await expectFailure(loadWith({ size: 100 }), "too-large");
    await expect(loadWith({ labels: labelsOf({ env: "test" }) })).rejects.toThrow(/label env/);
  });

  it("must not form a cycle", async () => {
    const pages = {
      ...INDEX,
      [urlOf("a")]: aciOf("a.test/a", needs("b")),
      [urlOf("b")]: aciOf("a.test/b", needs("a")),
    };
    await expect(pull("a.test/a", pages)).rejects.toThrow(
      "cycle: a.test/a:latest -> a.test/b:latest -> a.test/a:latest",
    );
  });

  it("come from stored ACIs if one matches, and can own the app", async () => {
    const bases = [];
    for (const version of ["1", "2"]) {
      const files = { version, owned: { uid: 7, gid: 8 } };
      bases.push((await load(aciOf("base", { labels: labelsOf({ version }) }, files))).image);
    }
    const app = aciOf("app", {
      app: { user: "/owned", group: "/owned" },
      dependencies: [{ imageName: "base", labels: labelsOf({ version: "2" }) }],
    });
    const { image } = await load(app, { stored: () => Readable.from(bases) });
    expect(await rootfsOf(store, image)).toMatchObject({ "/version": "2" });
    expect(image.config.config?.User).toBe("7:8");
    await expectFailure(load(app), "not-found", /cannot find base:2/);
  });
});

describe("discovery", () => {
  const app = aciOf("a.test/x/app", { labels: labelsOf({ version: "1" }) });

  it("walks up the path, follows redirects and skips unusable tags", async () => {
    const site = siteOf({
      "https://a.test/x?ac-discovery=1": "<p>no tags",
      "https://a.test/?ac-discovery=1": new URL("https://www.a.test/"),
      "https://www.a.test/": `<!-- <meta name="ac-discovery" content="a.test https://no.test/{ext}"> -->
        <meta name="ac-discovery" content="b.test https://no.test/{ext}">
        <meta name="ac-discovery" content="a.test hdfs://no.test/{ext}">
        <meta name="ac-discovery" content="a.test http://no.test/{ext}">
        <meta name="ac-discovery" content="a.test https://no.test/{unknown}.{ext}">
        <meta name="ac-discovery" content="a.test https://gone.test/{ext}">
        <META content='a.test/x\r\n https://f.test/{os}/{arch}/{name}.{ext}?v={version}&amp;b' name=ac-discovery />`,
      "https://f.test/linux/aarch64/a.test/x/app.aci?v=1&b": app,
    });
    expect((await pull("a.test/x/app:1", {}, site)).reference).toBe("aci://a.test/x/app:1");
    expect(site.requests.slice(0, -1)).toEqual([
      "https://a.test/x/app?ac-discovery=1",
      "https://a.test/x?ac-discovery=1",
      "https://a.test/?ac-discovery=1",
      "https://www.a.test/",
      "https://gone.test/aci",
    ]);
  });

  const page = "https://a.test/x/app?ac-discovery=1";
  it.each([
    [/its name is a.test\/other/, { [urlOf("x/app", "2")]: aciOf("a.test/other") }],
    [/label version is "1", not "2"/, { [urlOf("x/app", "2")]: app }],
    [
      /label arch is "amd64"/,
      {
        [urlOf("x/app", "2")]: aciOf("a.test/x/app", {
          labels: labelsOf({ version: "2", arch: "amd64" }),
        }),
      },
    ],
    [/cannot find a.test\/x\/app:2 at https:\/\/files.test/, {}],
    [/redirected more than 10 times/, { [page]: new URL(page) }],
    [/without TLS/, { [page]: new URL("http://a.test/") }],
    [/exceeds the limit/, { [page]: " ".repeat(600_000) }],
    [/HTTP 503/, { [page]: 503 }],
  ])("fails with %s", async (message, pages) => {
    await expect(pull("a.test/x/app:2", { ...INDEX, ...pages })).rejects.toThrow(message);
  });
});

describe.skipIf(!installed("gpg", "gpg-agent"))("signatures", () => {
  let home: ReturnType<typeof gpgAt>;
  let ours: ReturnType<typeof home.createKey>;
  let theirs: typeof ours;
  let directory: string;
  const app = gzipSync(aciOf("a.test/app", {}, { big: randomBytes(1_500_000).toString("hex") }));
  beforeAll(() => {
    directory = scratch.path();
    home = gpgAt(directory);
    ours = home.createKey("ours@a.test", "ed25519", "a.test/");
    theirs = home.createKey("theirs@b.test", "rsa2048", "b.test/");
  });
  afterAll(() => home.stop());

  it("accepts gpg's, armored or binary", async () => {
    const keys = [theirs, ours];
    const crlf = Buffer.from(`\ufeff${ours.sign(app)}`.replaceAll("\n", "\r\n"));
    for (const signature of [crlf, ours.sign(app, [])]) {
      expect((await load(app, { keys, signature })).signers).toEqual([ours.fingerprint]);
    }
    const other = aciOf("b.test/app");
    const { signers } = await load(other, { keys, signature: theirs.sign(other) });
    expect(signers).toEqual([theirs.fingerprint]);
  });

  it("refuses all others with the reason", async () => {
    const refused = (message: RegExp, options: Options, file = app) =>
      expectFailure(load(file, { keys: [ours, theirs], ...options }), "untrusted", message);
    await refused(/not signed/, {});
    await refused(
      /does not match its signature/,
      { signature: ours.sign(app) },
      aciOf("a.test/app"),
    );
    await refused(/which is not trusted/, { keys: [ours], signature: theirs.sign(app) });
    await refused(/is not trusted for a.test\/app/, { signature: theirs.sign(app) });
    await refused(/not a detached/, { signature: Buffer.from("<html>") });
    await refused(/binary data/, { signature: ours.sign(app, ["--textmode"]) });
    const weak = theirs.sign(app, ["--digest-algo", "SHA1"]);
    await refused(/Insecure .*hash/, {
      keys: [{ ...theirs, covers: () => true }],
      signature: weak,
    });
    const revocation = readFileSync(
      `${directory}/openpgp-revocs.d/${ours.fingerprint.toUpperCase()}.rev`,
      "utf8",
    );
    const revoked = gpgAt(scratch.path());
    revoked.gpg(
      ["--no-autostart", "--import"],
      Buffer.from(ours.key + revocation.replace(":---", "---")),
    );
    const key = `${revoked.gpg(["--no-autostart", "--armor", "--export"])}`;
    await refused(/revoked/, { keys: [{ ...ours, key }], signature: ours.sign(app) });
  });

  it("are needed for dependencies too", async () => {
    const [top, base] = [aciOf("a.test/top", needs("base")), aciOf("a.test/base")];
    const pages = {
      ...INDEX,
      [urlOf("top")]: top,
      [`${urlOf("top")}.asc`]: ours.sign(top),
      [urlOf("base")]: base,
    };
    await expect(pull("a.test/top", pages, { keys: [ours] })).rejects.toThrow(
      "cannot verify a.test/base:latest: it is not signed",
    );
    const signed = { ...pages, [`${urlOf("base")}.asc`]: ours.sign(base) };
    expect((await pull("a.test/top", signed, { keys: [ours] })).image.layers).toHaveLength(2);
  });

  it("discovers keys, but never uses them", async () => {
    const pages = {
      "https://a.test/?ac-discovery=1": `${Object.values(INDEX)}<meta name="ac-discovery-pubkeys" content="a.test https://a.test/keys">`,
      "https://a.test/keys": ours.key + theirs.key,
      [urlOf("app")]: app,
      [`${urlOf("app")}.asc`]: ours.sign(app),
    };
    expect(await discoverKeys("a.test/app", siteOf(pages))).toMatchObject([
      { fingerprint: ours.fingerprint, users: ["ours@a.test"], url: "https://a.test/keys" },
      { fingerprint: theirs.fingerprint },
    ]);
    await expectFailure(pull("a.test/app", pages, { keys: [] }), "untrusted", /no OpenPGP key/);
  });

  it("reads binary keys and refuses private ones", async () => {
    expect(await readOpenPgpKeys(home.gpg(["--export"]))).toHaveLength(2);
    const secret = home.gpg(["--armor", "--export-secret-keys", "ours@a.test"]);
    await expect(readOpenPgpKeys(secret)).rejects.toThrow(/private key/);
  });
});

it.skipIf(!canMount || !installed("actool"))("exports an ACI that actool accepts", async () => {
  const isolators = [{ name: "resource/memory", value: { limit: "1G" } }];
  const ports = [{ name: "http", protocol: "tcp", port: 80, count: 2 }];
  const files = {
    "etc/passwd": "web:x:5:6::/:/bin/sh\n",
    hard: { type: "hardlink", linkTarget: "rootfs/etc/passwd" },
    [`${"long".repeat(40)}/link`]: { type: "symlink", linkTarget: "/hard" },
  } as const;
  const { image: parent } = await load(aciOf("a", { app: { ...APP, isolators, ports } }, files));
  const config = {
    ...parent.config.config,
    User: "web",
    Entrypoint: ["/init"],
    Volumes: { "/var/My Data": {} },
  };
  const image = await store.createImage({ parent: parent.digest, config });
  const reference = "localhost:5000/my__app:v1";
  const file = await buffer(exportAci(store, image.digest, { reference }));
  const path = `${scratch.path()}.aci`;
  writeFileSync(path, file);
  execFileSync("actool", ["validate", path]);
  expect(JSON.parse(`${execFileSync("actool", ["cat-manifest", path])}`)).toMatchObject({
    name: "localhost/my-app",
    labels: expect.arrayContaining(labelsOf({ version: "v1", arch: "aarch64" })),
    app: { exec: ["/init", ...APP.exec], user: "web", group: "6", isolators, ports },
  });
  expect(await rootfsOf(store, (await load(file)).image)).toEqual(await rootfsOf(store, image));
});
