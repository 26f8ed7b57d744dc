import { readFileSync } from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { MoveController } from "../../src/features/volumes/controller/move-controller.js";
import { newCopyId } from "../../src/features/volumes/copies.js";
import { runMove } from "../../src/features/volumes/routes/volume-changes.js";
import { operationsOf } from "../../src/state/data/claims.js";
import { OPERATIONS, OVERLAP } from "../../src/state/data/overlap.js";
import { shop } from "../support/checkpoint-world.js";
import { withBackups } from "./backups.js";
import { gate, startShop } from "./world.js";

/**
 * Starts each kind of operation on the volume shop_uploads, with the daemon's own code. An operation stays
 * in progress until its `end` is called, because its machine does not answer.
 */
async function startOperations() {
  const world = await startShop();
  const backups = await withBackups(world);
  const { view } = world;
  const machines = gate();
  onTestFinished(machines.open);
  world.hooks.around = (_, work) => machines.opened.then(work);
  let count = 0;

  function failureOf(own: { state: string }) {
    return (error) => {
      if (own.state === "interrupted") return;
      if (!/in use by|in progress|interrupted by|went down/.test(error.message))
        own.state = `${error}`;
      else own.state = own.state === "running" ? "interrupted" : "refused";
    };
  }

  function backup(task: "draft" | "save") {
    const [own, answer] = [{ state: "starting" }, gate()];
    const onTask = (type, _task, _machine, { signal }) => {
      if (type !== task) return;
      own.state = "running";
      signal.addEventListener("abort", () => {
        own.state = "interrupted";
      });
      return answer.opened;
    };
    const report = async ({ text }) => {
      if (text.includes("waiting for") && own.state === "starting") own.state = "waiting";
    };
    const ended = backups.backUp(["shop_uploads"], onTask, report).catch(failureOf(own));
    return { state: () => own.state, end: () => Promise.all([answer.open(), ended]) };
  }

  function restore() {
    const [own, answer] = [{ state: "starting" }, gate()];
    const onTask = async () => {
      own.state = "running";
      await answer.opened;
      throw new Error("cancelled");
    };
    const ended = backups.restore(onTask).catch(failureOf(own));
    return { state: () => own.state, end: () => Promise.all([answer.open(), ended]) };
  }

  function move(how: object) {
    const [own, id] = [{ state: "starting" }, newCopyId()];
    const previous = { machine: "m1", id: view.records.volume.get("shop_uploads").value.id };
    const volume = {
      name: "shop_uploads",
      id,
      fetch: true,
      ...(!("failover" in how) && { previous }),
    };
    const plan = { to: "m2", units: [], volumes: [volume], ...how };
    const abort = new AbortController();
    onTestFinished(() => abort.abort());
    runMove(world, () => plan, abort.signal).catch(failureOf(own));
    const find = () =>
      [...view.records.volumeMove].find(([, { value }]) => value.volumes[0].id === id);
    return {
      state() {
        const record = find()?.[1].value;
        if (record !== undefined) own.state = record.failure ? "interrupted" : "running";
        return own.state;
      },
      end: () => world.remove("volumeMove", find()[0]),
    };
  }

  /** A client whose project has another deployment waits, and then submits again. */
  function deployment(project: string, submit: () => Promise<string>) {
    let id: string | undefined;
    const record = () => world.deployments.get(project, id).record;
    return {
      async state() {
        id ??= await submit().catch((error) => {
          if (error.code !== "deployment-in-progress") throw error;
        });
        if (id === undefined) return "waiting";
        await world.pass();
        if (record().phase === "cancelled") return "interrupted";
        if (record().phase !== "running") return record().failure?.message ?? "waiting";
        return record().tasks.some(({ state }) => state !== "waiting") ? "running" : "waiting";
      },
      end: () => world.deployments.update(project, id, (known) => ({ ...known, phase: "failed" })),
    };
  }
  const ofShop = (request) => deployment("shop", async () => (await world.submit(request)).id);

  const start = {
    backup: () => backup("draft"),
    "backup-stop": () => backup("save"),
    restore,
    move: () => move({}),
    async failover(running?) {
      // A failover is due when a machine goes down, which also ends a move from that machine.
      if (operationsOf(view).some(({ operation }) => operation === "move")) {
        await world.remove("machine", "m1");
        await new MoveController(world).run(world.leadership());
        // The failover deletes the record of the failed move.
        running.state();
      }
      return move({ failover: { snapshot: newCopyId(), lossMs: 0, manual: false } });
    },
    deployment: () => ofShop({ action: "up", services: shop(3 + count++) }),
    "data-rollback": () => ofShop({ action: "rollback", data: true, revision: 1 }),
    "project-copy"() {
      const project = `try${count++}`;
      return deployment(project, () => world.copy(project));
    },
  };
  return { world, start };
}

const reaches = (operation, state: string) =>
  vi.waitFor(async () => expect(await operation.state()).toBe(state), {
    timeout: 10_000,
    interval: 5,
  });

describe.each(OPERATIONS)("during a %s", { timeout: 60_000 }, (running) => {
  it.for(Object.entries(OVERLAP[running]))("a %s %s", async ([beginning, overlap]) => {
    const { world, start } = await startOperations();
    const first = await start[running]();
    await reaches(first, "running");
    expect(operationsOf(world.view).map(({ operation }) => operation)).toContain(running);
    const second = await start[beginning](first);
    await reaches(second, { waits: "waiting", refused: "refused" }[overlap] ?? "running");
    await reaches(first, overlap === "interrupts" ? "interrupted" : "running");
    if (overlap !== "waits") return;
    await first.end();
    await reaches(second, "running");
  });
});

it("has the same table as the manual", () => {
  const page = readFileSync(
    new URL("../../../../docs/reference/backup-methods.md", import.meta.url),
    "utf8",
  );
  const rows = page
    .split("\n")
    .filter((line) => /^\| [^|]+( \| (runs|waits|refused|interrupts)){8} \|$/.test(line));
  expect(rows.map((row) => row.slice(2, -2).split(" | ").slice(1))).toEqual(
    OPERATIONS.map((running) => OPERATIONS.map((beginning) => OVERLAP[running][beginning])),
  );
});
