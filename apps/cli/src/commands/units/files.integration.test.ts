import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import {
  chmod,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { main } from "../../main.js";

let folder = "";

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "flotilla-units-"));
});

afterEach(async () => {
  vi.restoreAllMocks();
  await rm(folder, { recursive: true, force: true });
});

async function put(path: string, text: string | Buffer): Promise<string> {
  const whole = join(folder, path);
  await mkdir(dirname(whole), { recursive: true });
  await writeFile(whole, text);
  return whole;
}

async function run(...args: string[]): Promise<{ out: string; err: string; code: number }> {
  const printed = { out: "", err: "" };
  for (const [name, stream] of [
    ["out", process.stdout],
    ["err", process.stderr],
  ] as const) {
    vi.spyOn(stream, "write").mockImplementation((data, ...rest) => {
      printed[name] += Buffer.from(data as Uint8Array).toString();
      const done = rest.at(-1) as unknown;
      if (typeof done === "function") done();
      return true;
    });
  }
  const code = await main(["units", ...args], {});
  return { ...printed, code };
}

describe("units lint", () => {
  it("reports settings that a cluster node would reject", async () => {
    const wrong = await put(
      "wrong.service",
      "[Service]\nExecStart=/bin/true\n[X-Fleet]\nCPU=1500m\n[X-Health]\nTCP=none\n",
    );
    const { out, code } = await run("lint", wrong);
    expect(code).toBe(1);
    expect(out).toContain("wrong.service:4:5: error: CPU=1500m: not a number of CPUs");
    expect(out).toContain("wrong.service:6:5: error: TCP=none: must be a port");
  });

  it("fails at the severity given by --fail-on", async () => {
    const good = await put("good.service", "[Service]\nExecStart=/bin/true\n");
    const warned = await put("warned.service", "[Service]\nExecStart=/bin/true\nNope=1\n");
    const bad = await put("bad.service", "[Service]\n");
    expect(await run("lint", good)).toEqual({ out: "", err: "", code: 0 });
    expect((await run("lint", warned)).code).toBe(0);
    expect((await run("lint", "--fail-on=warning", warned)).code).toBe(1);
    const refused = await run("lint", bad, warned);
    expect(refused.code).toBe(1);
    expect(refused.out).toContain("[missing-exec-start]");
    expect((await run("lint", "--fail-on", "never", bad)).code).toBe(0);
    expect((await run("lint", "--fail-on", "mild", bad)).code).toBe(2);
    expect((await run("lint", join(folder, "none.service"))).code).toBe(2);
  });

  it("lints a Quadlet file together with its drop-ins", async () => {
    const image = "[Container]\nImage=quay.io/a/b\n";
    const web = await put("web.container", "[Container]\nVolume=data.volume:/a\n");
    await put("data.volume", "[Volume]\n");
    const more = await put("web.container.d/more.conf", image);
    expect(await run("lint", web)).toEqual({ out: "", err: "", code: 0 });
    expect(await run("lint", folder)).toEqual({ out: "", err: "", code: 0 });
    await put("container.d/pod.conf", "[Container]\nRootfs=/a\n");
    const refused = await run("lint", more);
    expect(refused.code).toBe(1);
    expect(refused.out).toContain(`${folder}/container.d/pod.conf:2:1: error:`);
    expect(refused.out).toContain("Rootfs=/a\n  ^^^^^^");
  });

  it.each([
    "UIDMap=0:1:1\nVolume=/srv:/srv",
    "PodmanArgs=--privileged",
    "Memory=lots",
    "Secret=key,mode=9",
  ])("refuses %s once, as a cluster does", async (line) => {
    const file = await put("web.container", `[Container]\nImage=quay.io/a/b\n${line}\n`);
    for (const path of [file, folder]) {
      const { out, code } = await run("lint", "-o", "json", path);
      const error = { severity: "error", file, span: { start: { line: 3 } } };
      expect([code, JSON.parse(out)]).toMatchObject([1, [error]]);
    }
  });

  it("accepts a relative path only as part of its folder", async () => {
    const text = "[Container]\nImage=quay.io/a/b\nVolume=./site:/site\n[X-Health]\nTCP=80\n";
    expect((await run("lint", await put("web.container", text))).code).toBe(1);
    expect(await run("lint", folder)).toEqual({ out: "", err: "", code: 0 });
  });

  it("checks a pod together with its containers", async () => {
    const pod = await put("web.pod", "[Pod]\n");
    expect((await run("lint", pod)).out).toContain("The pod has no containers");
    const text = "[Container]\nImage=quay.io/a/b\nPod=web.pod\n[X-Fleet]\nConflicts=a.service\n";
    const app = await put("app.container", text);
    for (const path of [pod, folder]) {
      expect((await run("lint", path)).out).toContain(`${app}:5:1: error: Conflicts=`);
    }
  });

  it("reports a cycle among the named units, including drop-ins", async () => {
    await put("a.service", "[Unit]\nAfter=b.service\n[Service]\nExecStart=/bin/true\n");
    await put("b.service", "[Service]\nExecStart=/bin/true\n");
    expect((await run("lint", "--fail-on=warning", folder)).code).toBe(0);
    await put("b.service.d/order.conf", "[Unit]\nAfter=a.service\n");
    const { out, code } = await run("lint", "--fail-on=warning", folder);
    expect(code).toBe(1);
    expect(out).toContain("a.service:2:7: warning: a.service before b.service before a.service");
    expect(out).toContain("  After=b.service\n        ^^^^^^^^^\n");
    expect(out).toContain("order.conf:2.\n");
  });

  it("reports a cycle caused by default dependencies, and how to break it", async () => {
    const early = "[Unit]\nBefore=local-fs.target\n[Service]\nExecStart=/bin/true\n";
    const path = await put("early.service", early);
    const { out } = await run("lint", path);
    expect(out).toContain(
      "early.service:2:8: warning: early.service before local-fs.target before",
    );
    expect(out).toContain("or set DefaultDependencies=no in early.service.");
    expect((await run("graph", "--path", folder)).out).toContain("cycle: early.service before");
    await put("early.service", early.replace("\n", "\nDefaultDependencies=no\n"));
    expect((await run("lint", path)).out).toBe("");
    expect((await run("graph", "--path", folder)).code).toBe(0);
  });

  it("reports cycles through aliases and instances", async () => {
    const service = (after: string) => `[Unit]\nAfter=${after}\n[Service]\nExecStart=/bin/true\n`;
    const linted = async () => (await run("lint", "--fail-on=warning", folder)).out;
    await put("web.service", service("database.service"));
    await put("postgres.service", service("web.service"));
    await symlink("postgres.service", join(folder, "database.service"));
    const cycle = "postgres.service before web.service before postgres.service";
    expect(await linted()).toContain(`postgres.service:2:7: warning: ${cycle}`);
    expect((await run("graph", "--path", folder)).out).toContain(`cycle: ${cycle}`);
    await rm(join(folder, "database.service"));
    expect(await linted()).toBe("");
    await put("postgres.service", service("worker@1.service"));
    await put("worker@.service", service("postgres.service"));
    const other = "postgres.service before worker@1.service before postgres.service";
    expect(await linted()).toContain(other);
    expect((await run("graph", "--path", folder)).out).toContain(`cycle: ${other}`);
  });

  it("terminates on a template that references itself recursively", async () => {
    const service = "[Service]\nExecStart=/bin/true\n";
    const path = await put("a@.service", `[Unit]\nAfter=a@%ix.service a@%iy.service\n${service}`);
    expect(await run("lint", path)).toMatchObject({ code: 0 });
  });

  it("accepts a unit name with a host-specific specifier", async () => {
    const path = await put(
      "web.service",
      "[Unit]\nAfter=db-%H.service\n[Service]\nExecStart=/bin/true\n",
    );
    expect(await run("lint", path)).toEqual({ out: "", err: "", code: 0 });
    const { out, code } = await run("graph", "--path", folder);
    expect([out, code]).toEqual(["web.service after db-%H.service\n", 0]);
  });

  it("lints a unit merged with its drop-ins", async () => {
    const first = "[Service]\nExecStart=/bin/a\n";
    const web = await put("web.service", first);
    const more = await put("web.service.d/more.conf", "[Service]\nExecStart=/bin/b\n");
    await put("api@.service", first);
    await put("api@1.service.d/more.conf", "[Service]\nExecStart=/bin/b\n");
    await put("bare.service", "[Service]\nUser=root\n");
    await put("bare.service.d/start.conf", first);
    const codes = async (...paths: string[]): Promise<string[]> => {
      const { out } = await run("lint", "-o", "json", ...paths);
      const found = JSON.parse(out) as { file: string; code: string }[];
      return found.map(({ file, code }) => `${file.slice(folder.length + 1)} ${code}`);
    };
    expect(await codes(folder)).toEqual([
      "api@1.service.d/more.conf multiple-exec-start",
      "web.service.d/more.conf multiple-exec-start",
    ]);
    expect(await codes(web)).toEqual(["web.service.d/more.conf multiple-exec-start"]);
    expect(await codes(more)).toEqual(["web.service.d/more.conf multiple-exec-start"]);
    await rm(web);
    expect(await codes(more)).toEqual([]);
  });

  it("accepts directories, drop-ins and masked units", async () => {
    await put("web.service", "[Service]\nExecStart=/bin/true\n");
    await put("web.service.d/10-nice.conf", "[Service]\nNice=high\n");
    await put("service.d/10-all.conf", "[Service]\nRestrat=no\n");
    await put("masked.service", "");
    await put("notes.txt", "not a unit");
    await symlink("web.service", join(folder, "alias.service"));
    const { out, code } = await run("lint", "-o", "json", folder);
    const found = JSON.parse(out) as { file: string; code: string }[];
    expect(found.map((one) => [one.file.slice(folder.length + 1), one.code])).toEqual([
      ["masked.service", "masked"],
      ["service.d/10-all.conf", "unknown-key"],
      ["web.service.d/10-nice.conf", "bad-value"],
    ]);
    expect(code).toBe(0);
  });

  it("lints standard input as the unit or drop-in given by --name", async () => {
    const lint = async (name: string) => {
      const input = Readable.from([Buffer.from("[Service]\nNope=1\n")]);
      vi.spyOn(process, "stdin", "get").mockReturnValue(input as never);
      const { out } = await run("lint", "--name", name, "-");
      return out.match(/^\S.*?: \w+:|\[[a-z-]+\]$/gm);
    };
    const unknown = ["web.service.d/more.conf:2:1: warning:", "[unknown-key]"];
    expect(await lint("web.service.d/more.conf")).toEqual(unknown);
    expect(await lint("web.service")).toContain("[missing-exec-start]");
  });

  it.skipIf(!existsSync("/usr/lib/systemd/system/basic.target"))(
    "hints at the file's path when given a unit name",
    async () => {
      const { err, code } = await run("lint", "basic.target");
      expect([code, err]).toEqual([2, expect.stringMatching(/hint: .*\/basic\.target\n$/)]);
    },
  );

  it("fails on a directory without unit files", async () => {
    await put("deploy/notes.txt", "not a unit");
    const { err, code } = await run("lint", join(folder, "deploy"));
    expect(err).toContain(`there are no unit files in ${folder}/deploy`);
    expect(code).toBe(2);
  });

  it("prints JSON, and knows quadlet files", async () => {
    const path = await put("web.container", "[Container]\nImage=docker.io/x\nImag=y\n");
    const { out } = await run("lint", "-o", "json", path);
    expect(JSON.parse(out)).toMatchObject([
      { code: "unknown-key", severity: "error", file: path, span: { start: { line: 3 } } },
    ]);
  });
});

it("bytes that are not UTF-8 are an error in a value, and never written back otherwise", async () => {
  const latin = (text: string) => Buffer.from(text, "latin1");
  const bad = latin("[Unit]\nDescription = caf\xe9\n[Service]\nExecStart=/bin/true\n");
  const path = await put("bad.service", bad);
  const { out, code } = await run("lint", path);
  expect(out).toContain("bad.service:2:18: error");
  expect(code).toBe(1);
  const good = await put("good.service", "[Unit]\nAfter = b.service\n");
  const refused = await run("format", "-w", good, path);
  expect(refused.code).toBe(2);
  expect(refused.err).toContain("bad.service is not UTF-8");
  expect(await readFile(path)).toEqual(bad);
  expect(await readFile(good, "utf8")).toContain("After = ");
  const remark = latin("# caf\xe9\n[Service]\nExecStart=/bin/true\n");
  expect((await run("lint", await put("remark.service", remark))).out).toBe("");
});

describe("units format", () => {
  it("prints, checks and writes", async () => {
    const path = await put("a.service", "[Unit]\nAfter = b.service\n");
    expect((await run("format", path)).out).toBe("[Unit]\nAfter=b.service\n");
    expect(await run("format", "--check", path)).toEqual({ out: `${path}\n`, err: "", code: 1 });
    expect((await run("format", "-w", path)).out).toBe(`${path}\n`);
    expect(await readFile(path, "utf8")).toBe("[Unit]\nAfter=b.service\n");
    expect((await run("format", "--check", path)).code).toBe(0);
  });

  it("writes through a symbolic link, and keeps the file's mode", async () => {
    const path = await put("real/a.service", "[Unit]\nAfter = b.service\n");
    await chmod(path, 0o664);
    const link = join(folder, "a.service");
    await symlink("real/a.service", link);
    expect((await run("format", "-w", link)).code).toBe(0);
    expect(await readlink(link)).toBe("real/a.service");
    expect(await readFile(path, "utf8")).toBe("[Unit]\nAfter=b.service\n");
    expect((await stat(path)).mode & 0o777).toBe(0o664);
  });

  it.runIf(existsSync("/usr/bin/prlimit"))("leaves a file whole if the write fails", async () => {
    const text = `[Unit]\n${"After = b.service\n".repeat(50_000)}`;
    const path = await put("a.service", text);
    // Like a full disk, a limit on the size of files lets only a part be written.
    const limit = (bytes) => execFileSync("prlimit", [`--pid=${process.pid}`, `--fsize=${bytes}:`]);
    limit(500_000);
    const { code, err } = await run("format", "-w", path).finally(() => limit("unlimited"));
    expect([code, err]).toEqual([1, expect.stringContaining("EFBIG")]);
    expect((await readFile(path, "utf8")) === text).toBe(true);
    expect(await readdir(folder)).toEqual(["a.service"]);
  });
});

describe("units cat and graph", () => {
  it("resolve --root, aliases and drop-ins", async () => {
    await put("etc/systemd/system/a.service", "[Service]\nExecStart=/bin/a\n");
    await put("etc/systemd/system/a.service.d/x.conf", "[Service]\nNice=1");
    await symlink("a.service", join(folder, "etc/systemd/system/b.service"));
    const { out, code } = await run("cat", "--root", folder, "b");
    expect(out).toBe(
      "# /etc/systemd/system/a.service\n[Service]\nExecStart=/bin/a\n\n" +
        "# /etc/systemd/system/a.service.d/x.conf\n[Service]\nNice=1\n",
    );
    expect(code).toBe(0);
    expect(await run("cat", "--root", folder, "c")).toMatchObject({ code: 1 });
  });

  it("say that a unit is masked, as systemctl cat", async () => {
    await symlink("/dev/null", join(folder, "off.service"));
    await put("a.service", "[Service]\nExecStart=/bin/a\n");
    const { out, code } = await run("cat", "--path", folder, "off", "a", "off");
    const masked = "# Unit off.service is masked.\n";
    expect(out).toBe(`${masked}# ${folder}/a.service\n[Service]\nExecStart=/bin/a\n${masked}`);
    expect(code).toBe(0);
  });

  it("follow aliases in directories given by a relative path or with a trailing slash", async () => {
    await put("a.service", "[Service]\nExecStart=/bin/a\n");
    await symlink("a.service", join(folder, "b.service"));
    await symlink(join(folder, "a.service"), join(folder, "c.service"));
    for (const path of [relative("", folder), `${folder}/`]) {
      for (const alias of ["b", "c"]) {
        const { out } = await run("cat", "--path", path, alias);
        expect(out).toBe(`# ${folder}/a.service\n[Service]\nExecStart=/bin/a\n`);
      }
    }
  });

  it("accept patterns and report missing units", async () => {
    await put("web-a.service", "[Service]\nExecStart=/bin/a\n");
    await put("web-b.timer", "[Timer]\nOnCalendar=daily\n");
    const { out } = await run("cat", "--path", folder, "web*");
    expect(out.match(/^# .*$/gm)).toEqual([`# ${folder}/web-a.service`, `# ${folder}/web-b.timer`]);
    const none = await run("cat", "--path", folder, "db*");
    expect([none.code, none.err]).toEqual([1, expect.stringContaining("matches db*")]);
    const missing = { out: "", err: "No files found for db.service.\n", code: 1 };
    expect(await run("cat", "--path", folder, "db")).toEqual(missing);
    expect(await run("graph", "--path", folder, "db")).toEqual(missing);
  });

  it("hint at the unit name when given a path", async () => {
    const path = await put("web.service", "[Service]\nExecStart=/bin/a\n");
    for (const verb of ["cat", "graph"]) {
      const { err, code } = await run(verb, path);
      expect([code, err]).toEqual([2, expect.stringContaining(`--path ${folder} web.service`)]);
      expect((await run(verb, ".")).err).toContain("hint: write --path .\n");
    }
    expect((await run("cat", folder)).err).toContain(".mount.\n");
  });

  it("show cycles", async () => {
    await put("a.target", "[Unit]\nAfter=b.target\n");
    await put("b.target", "[Unit]\nAfter=a.target\nWants=c.target\n");
    await put("c.target", "[Unit]\n");
    const { out, code } = await run("graph", "--path", folder, "a.target");
    expect(out.split("\n")).toEqual([
      "a.target after b.target",
      "b.target wants c.target",
      "b.target after a.target",
      "cycle: a.target before b.target before a.target",
      "",
    ]);
    expect(code).toBe(1);
    expect((await run("graph", "--path", folder, "--fail-on=never")).code).toBe(0);
    expect((await run("graph", "--path", folder, "-o", "dot", "c")).out).toContain("digraph");
  });
});
