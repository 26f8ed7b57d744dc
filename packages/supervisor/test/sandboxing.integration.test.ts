import { existsSync, lstatSync, readlinkSync } from "node:fs";
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "./support/harness.js";
import { CANNOT_SHARE, startReal } from "./support/real.js";

/** "secret text" for the name "greeting", by `systemd-creds encrypt --with-key=tpm2-absent`: with no key at all. */
const SEALED =
  "BYRp2vb1QySABUnaD46i+yAAAAABAAAADAAAABAAAAAmy0J4tyqN0VWtcmgAAAAA8PPJI5fdVX8E8YPrXpfyoL21AReJ2yroRXzJirvzSXxT76zimjOk39mzQMEnBNdHSxKwXyNthblFmIk=";

/** Others have units, too, and the secrets of all are in one place. */
const ownName = (name: string): string => `sandboxing-${process.pid}-${name}.service`;
const [A, B] = [ownName("a"), ownName("b")];

if (CANNOT_SHARE) console.warn(`skipped: ${CANNOT_SHARE}`);

describe.skipIf(CANNOT_SHARE)("service sandboxing", () => {
  it("MemoryDenyWriteExecute=: no compiler at run time, such as Node's", async () => {
    const { supervisor } = await startReal();
    const text = `[Service]\nType=oneshot\nExecStart=${process.execPath} -e 0\n`;
    await supervisor.load("a.service", text);
    await supervisor.load("b.service", `${text}MemoryDenyWriteExecute=yes\n`);
    expect(await supervisor.start("a.service")).toBe("done");
    expect(await supervisor.start("b.service")).toBe("failed");
  });

  it("DynamicUser=: each service has its own user and private, persistent state", async () => {
    const { supervisor, output } = await startReal();
    const state = basename(await temporaryDirectory());
    onTestFinished(async () => {
      await rm(`/var/lib/${state}`, { force: true });
      await rm(`/var/lib/private/${state}`, { recursive: true, force: true });
    });
    const script =
      "cd $$STATE_DIRECTORY && echo x >> runs && wc -l < runs; id -u; touch /dev/shm/$$(id -u)";
    const service = (more: string) =>
      `[Service]\nDynamicUser=yes\nExecStart=/bin/sh -c '${more}'\nType=oneshot\nRemainAfterExit=yes\n`;
    await supervisor.load("a.service", `${service(script)}StateDirectory=${state}\n`);
    await supervisor.load("b.service", service("id -u"));
    for (const name of ["a.service", "b.service"])
      expect(await supervisor.start(name)).toBe("done");
    const [runs, uid] = await output("a.service");
    expect(runs).toBe("1");
    expect(await output("b.service")).not.toContain(uid);
    expect(lstatSync(`/var/lib/private/${state}`).uid).toBe(Number(uid));
    expect(lstatSync("/var/lib/private").mode & 0o77).toBe(0);
    await supervisor.stop("a.service");
    expect(existsSync(`/dev/shm/${uid}`)).toBe(false);
    await supervisor.start("a.service");
    expect((await output("a.service")).slice(2)).toEqual(["2", uid]);
  });

  it("LoadCredential= and SetCredential=: for the service's user alone, and gone with it", async () => {
    const { supervisor, output } = await startReal();
    const look = "cmp %d/host /etc/hostname; cat %d/key; stat -c %%U:%%a %d/key";
    await supervisor.load(
      A,
      `[Service]\nType=oneshot\nUser=nobody\nLoadCredential=key:/not/there\nSetCredential=key:secret\\n\nLoadCredential=host:/etc/hostname\nExecStart=/bin/sh -c '${look}'\n`,
    );
    expect(await supervisor.start(A)).toBe("done");
    expect(await output(A)).toEqual(["secret", "nobody:400"]);
    expect(existsSync(`/run/credentials/${A}`)).toBe(false);
  });

  it("credentials of a directory, of a store that has none, and encrypted ones", async (context) => {
    if (!existsSync("/usr/bin/systemd-creds")) return context.skip("needs systemd-creds");
    const { supervisor, output, notes } = await startReal();
    const directory = await temporaryDirectory();
    await mkdir(join(directory, "sub"));
    await writeFile(join(directory, "a"), "1");
    await writeFile(join(directory, "sub/b"), "2");
    const settings = [
      ...[`LoadCredential=all:${directory}`, "LoadCredential=flotilla.none"],
      ...["SetCredential=all_a:less", `SetCredentialEncrypted=greeting:${SEALED}`],
    ].join("\n");
    const look = "cd $$CREDENTIALS_DIRECTORY && grep . *";
    const service = "[Service]\nType=oneshot\n";
    await supervisor.load(A, `${service}${settings}\nExecStart=/bin/sh -c '${look}'\n`);
    expect(await supervisor.start(A)).toBe("done");
    expect(await output(A)).toEqual(["all_a:1", "all_sub_b:2", "greeting:secret text"]);
    // It is sealed for that name alone.
    const other = `SetCredentialEncrypted=other:${SEALED}\nExecStart=/bin/true\n`;
    await supervisor.load(B, `${service}${other}`);
    expect(await supervisor.start(B)).toBe("failed");
    expect((await notes(B)).join()).toContain("Credential other cannot be decrypted: ");
  });

  it("credentials are unchanged by a reload and recreated by a restart", async () => {
    const { supervisor, output } = await startReal();
    // The time alone may be the same: kernels count it in ticks.
    const look = "stat -c %%z:%%i %d/key";
    await supervisor.load(
      A,
      `[Service]\nType=oneshot\nRemainAfterExit=yes\nSetCredential=key:secret\nExecStart=${look}\nExecReload=${look}\n`,
    );
    for (const verb of ["start", "reload", "restart"] as const) {
      expect(await supervisor[verb](A)).toBe("done");
    }
    const [first, second, third] = await output(A);
    expect(second).toBe(first);
    expect(third).not.toBe(first);
  });

  it("JoinsNamespaceOf=: shared namespaces last until the last unit stops", async () => {
    const { supervisor, output } = await startReal();
    const look = "readlink /proc/self/ns/net; ls -di /tmp; ls /tmp";
    const unit = (more: string, script: string) =>
      `[Unit]\n${more}[Service]\nType=oneshot\nRemainAfterExit=yes\nPrivateTmp=yes\nPrivateNetwork=yes\nExecStart=/bin/sh -c '${script}'\n`;
    await supervisor.load("a.service", unit("", `touch /tmp/a; ${look}`));
    await supervisor.load("b.service", unit("JoinsNamespaceOf=a.service\n", look));
    for (const name of ["a.service", "b.service"]) await supervisor.start(name);
    await supervisor.restart("a.service");
    const [first, again] = [
      (await output("a.service")).slice(0, 3),
      (await output("a.service")).slice(3),
    ];
    expect(await output("b.service")).toEqual(first);
    expect(again).toEqual(first);
    for (const name of ["a.service", "b.service"]) await supervisor.stop(name);
    await supervisor.start("b.service");
    // Its /tmp is another one, and empty.
    expect((await output("b.service")).slice(3)).toHaveLength(2);
  });

  it("JoinsNamespaceOf=: a /tmp goes with the last unit of the group, whichever that is", async () => {
    const { supervisor, output } = await startReal();
    const service = "[Service]\nType=oneshot\nRemainAfterExit=yes\n";
    const joins = "[Unit]\nJoinsNamespaceOf=a.service\n";
    const look = "grep -om1 flotilla-private-[^/]* /proc/self/mountinfo";
    const fifo = join(await temporaryDirectory(), "fifo");
    const fails = `PrivateTmp=yes\nRootDirectory=/not-there\nExecStartPre=/bin/true\n`;
    await supervisor.load("a.service", `${service}PrivateTmp=yes\nExecStart=${look}\n`);
    await supervisor.load(
      "b.service",
      `${joins}${service}PrivateNetwork=yes\nExecStart=/bin/true\n`,
    );
    await supervisor.load("c.socket", `${joins}[Socket]\nListenFIFO=${fifo}\n${fails}`);
    await supervisor.load("c.service", "[Service]\nExecStart=/bin/true\n");
    for (const name of ["a.service", "b.service"]) await supervisor.start(name);
    const shared = join("/tmp", (await output("a.service"))[0] ?? "");
    expect(await supervisor.start("c.socket")).toBe("failed");
    expect(existsSync(join(shared, "tmp"))).toBe(true);
    await supervisor.stop("a.service");
    expect(existsSync(join(shared, "tmp"))).toBe(true);
    await supervisor.stop("b.service");
    expect(existsSync(shared)).toBe(false);
  });

  it("containers are made under each filter of devices", async () => {
    const { supervisor } = await startReal();
    const root = await temporaryDirectory();
    await mkdir(join(root, "etc"));
    for (const name of ["bin", "lib", "lib64"]) await symlink(`usr/${name}`, join(root, name));
    const unit = (lines: string, script: string): string =>
      `[Service]\nType=oneshot\nRootDirectory=${root}\nBindReadOnlyPaths=/usr\n${lines}\nExecStart=/bin/sh -c "${script}"\n`;
    const strict = "DevicePolicy=strict\nDeviceAllow=/dev/null rw";
    await supervisor.load(
      "strict.slice",
      "[Slice]\nDevicePolicy=strict\nDeviceAllow=/dev/null rw\n",
    );
    const units = {
      "a.service": unit("PrivateDevices=yes", "(: < /dev/full)"),
      "b.service": unit(strict, "(: < /dev/null) && ! (: < /dev/full)"),
      "c.service": unit("Slice=strict.slice", "(: < /dev/null) && ! (: < /dev/full)"),
    };
    for (const [name, text] of Object.entries(units)) {
      await supervisor.load(name, text);
      expect(await supervisor.start(name), name).toBe("done");
    }
  });

  it("NetworkNamespacePath=: in the network of another service", async () => {
    const { supervisor, reached } = await startReal();
    const sleep = "[Service]\nExecStart=/bin/sleep 60\nType=exec\n";
    await supervisor.load("a.service", `${sleep}PrivateNetwork=yes\n`);
    await supervisor.start("a.service");
    const { mainPid } = await reached("a.service", ({ sub }) => sub === "running");
    const path = `/proc/${mainPid}/ns/net`;
    await supervisor.load("b.service", `${sleep}NetworkNamespacePath=${path}\n`);
    await supervisor.start("b.service");
    const other = await reached("b.service", ({ sub }) => sub === "running");
    expect(readlinkSync(`/proc/${other.mainPid}/ns/net`)).toBe(readlinkSync(path));
    expect(readlinkSync(path)).not.toBe(readlinkSync("/proc/self/ns/net"));
  });
});
