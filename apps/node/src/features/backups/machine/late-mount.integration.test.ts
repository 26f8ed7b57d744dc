import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { canSave, startBackupMachine } from "../../../../test/support/backup-machine.js";

/** A process with its own mount namespace stands for a container that mounts `disk/media`. */
async function start({ options = "", isDiskMounted = false } = {}) {
  const machine = await startBackupMachine({ hasRepository: false });
  const { cluster, supervisor, pathOf, sh } = machine;
  const [source, target] = [pathOf("disk/media"), pathOf("target")];
  if (isDiskMounted) machine.mountTmpfs("disk");
  sh("mkdir -p disk/media/films target");
  await cluster.unit("app", `Volume=${source}:${target}${options}`);

  const script = `mount --rbind ${source} ${target}; echo; exec cat`;
  const container = spawn("unshare", ["--mount", "sh", "-ec", script]);
  onTestFinished(() => void container.kill());
  await once(container.stdout, "data");
  supervisor.list = () => [{ name: "app.service", mainPid: container.pid }];

  return {
    ...machine,
    container,
    write: (name: string) => sh(`echo late >/proc/${container.pid}/root${target}/${name}`),
    mountDisk(name: string): void {
      machine.mountTmpfs(name);
      sh("mkdir -p disk/media");
    },
    /** Saves the path, and returns the reason why its backup is partial. */
    async problem(method = "live", fields = {}) {
      const { data } = await machine.save(method, {
        data: { type: "path", name: source, ...fields },
      });
      expect(data).toHaveProperty("snapshot");
      return data.problem;
    },
  };
}

describe.runIf(canSave)("a backup after a late mount", { timeout: 120_000 }, () => {
  it.for([
    ["disk", "disk/media", "live"],
    ["disk/media", "disk/media", "stop"],
    ["disk/media/films", "disk/media/films", "live"],
  ])("is partial if the disk is at %s", async ([point, folder, method]) => {
    const { container, hooks, restic, pathOf, mountDisk, write, problem } = await start();
    const run = vi.spyOn(restic, "run");
    hooks.stop = () => container.kill() && once(container, "exit");
    mountDisk(point);
    write("films/late");
    expect(await problem(method)).toContain(
      `app.service still uses the folder ${pathOf(folder)} that the disk at ${pathOf(point)} now covers`,
    );
    expect(run.mock.calls.some(([args]) => args.includes("partial=covered"))).toBe(true);
  });

  it("is complete if the container has the disk, or only reads", async () => {
    const early = await start({ isDiskMounted: true });
    expect(await early.problem()).toBeUndefined();

    const reader = await start({ options: ":ro" });
    reader.mountDisk("disk");
    expect(await reader.problem()).toBeUndefined();
  });

  it("is complete if a covered folder inside the path is empty or left out", async () => {
    const { mountDisk, write, problem } = await start();
    mountDisk("disk/media/films");
    expect(await problem()).toBeUndefined();
    write("films/late");
    expect(await problem("live", { excluded: ["films"] })).toBeUndefined();
  });

  it("is complete if the mount shows the same folder, or the container has exited", async () => {
    const { container, sh, mountDisk, problem } = await start();
    sh("mount --bind disk disk");
    onTestFinished(() => void sh("umount disk"));
    expect(await problem()).toBeUndefined();

    mountDisk("disk");
    container.kill();
    await once(container, "exit");
    expect(await problem()).toBeUndefined();
  });
});
