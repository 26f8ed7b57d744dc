import { expect, it } from "vitest";
import { canBackUp } from "../backups/support.js";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { LONG, migrate, notes } from "./sides.js";

const GONE = /notes_data.*has gone back to Docker/;

it.runIf(canRunLightServer && canBackUp)(
  "the way back ends a project's backups visibly, and a second move resumes them",
  LONG,
  async () => {
    const server = untilFinished(await LightServer.start());
    for (const name of ["notes", "other"]) {
      const db = notes(name, { container_name: `${name}_db`, volumes: ["data:/data"] });
      await server.dockerUp(name, { services: { db }, volumes: { data: {} } });
    }
    const write = (docker: string, text: string) =>
      server.sh(`${docker} exec notes_db sh -c 'echo ${text} >/data/row'`);
    const backups = async () => JSON.parse(await server.sh("flotilla backup ls -o json"));
    const findings = async () => (await server.attempt("flotilla doctor")).output;
    const rowIn = async ({ id }) => server.sh(`flotilla backup cat --backup ${id} notes_data/row`);

    await write("docker", "saved");
    await server.sh(`${migrate("from-docker")}; echo secret >password
      flotilla backup configure /srv/repository --password-file password --keep last=1 --schedule 2099-01-01
      flotilla backup run`);
    await write("flotilla docker", "final");

    const plan = await server.sh("flotilla migrate to-docker --dry-run notes");
    expect(plan).toMatch(/note +notes +its backups end.*\n.*hint: .*notes_data/);
    expect(await server.sh(migrate("to-docker", "notes"))).toMatch(/^notes: its backups end/m);
    await write("docker", "present");
    expect(await server.sh("flotilla backup status")).toMatch(GONE);
    expect(await findings()).toMatch(GONE);

    // Under this policy, each backup would push out the one before.
    for (let run = 0; run < 2; run++) {
      const output = await server.fails("flotilla backup run");
      expect(output).toMatch(/the backup is partial: cannot back up notes_data: it has gone back/);
      expect(output).not.toMatch(/other_data: .*gone back|is complete/);
    }
    const [older, newest] = await backups();
    expect(newest.complete).toBe(false);
    expect([await rowIn(older), await rowIn(newest)]).toEqual(["saved", "final"]);
    expect(await server.fails("flotilla backup restore notes_data")).toMatch(/went back to Docker/);

    await server.sh("flotilla backup configure --exclude notes_data; flotilla backup run");
    expect(await findings()).not.toMatch(GONE);
    await server.sh("flotilla backup configure --include notes_data");
    expect(await findings()).toMatch(GONE);

    await server.sh(migrate("from-docker", "notes"));
    expect(await server.sh("flotilla backup status")).not.toMatch(GONE);
    expect(await findings()).not.toMatch(GONE);
    expect(await server.sh("flotilla backup run")).toContain("The backup is complete");
    expect(await rowIn((await backups()).at(-1))).toBe("present");
  },
);
