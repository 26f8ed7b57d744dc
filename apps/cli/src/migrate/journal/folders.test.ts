import { writeFileSync } from "node:fs";
import { Command } from "commander";
import { expect, it, onTestFinished, vi } from "vitest";
import { folderWith } from "../../../test/folder.js";
import { loadComposeProject } from "../../projects/load-project.js";
import { forget, remember, writeAdditions } from "./folders.js";

const ODD_VALUE = "a \"b\" 'c' $d \\n\\ # e\r\nf";

it("makes plain compose commands load a project as Docker ran it", async () => {
  const directory = folderWith({
    "compose.yaml": "name: plain\nservices: { web: { image: plain } }",
    "live.yaml": "services: { web: { image: live, environment: [A], volumes: [~/a:/a, ./b:/b] } }",
  });
  const environment = { FLOTILLA_MIGRATE_DIR: folderWith({ lock: "" }), HOME: "/root" };
  const cwd = vi.spyOn(process, "cwd").mockReturnValue(directory);
  onTestFinished(() => cwd.mockRestore());
  const load = (file?: string[]) =>
    loadComposeProject(new Command().setOptionValue("file", file).command("up"), environment);

  const project = await writeAdditions(
    environment.FLOTILLA_MIGRATE_DIR,
    {
      name: "shop",
      directory,
      files: [`${directory}/live.yaml`],
      envFiles: [],
      identity: { HOME: "/home/ann" },
    },
    { variables: { A: ODD_VALUE }, services: { web: { volumes: ["/data/$b:/b"] } } },
  );
  await remember(environment, project);

  const web = {
    image: "live",
    environment: { A: ODD_VALUE },
    volumes: [{ source: "/home/ann/a" }, { source: "/data/$b" }],
  };
  expect(await load()).toMatchObject({ name: "shop", services: { web } });
  expect(await load(["live.yaml"])).toMatchObject({ name: "shop", services: { web } });
  expect(await load(["compose.yaml"])).toMatchObject({ name: "plain" });

  const named = (COMPOSE_PROJECT_NAME: string) =>
    loadComposeProject(new Command().command("up"), { ...environment, COMPOSE_PROJECT_NAME });
  expect((await named("shop")).services.web).toMatchObject(web);
  expect((await named("staging")).services.web.image).toBe("plain");

  writeFileSync(`${directory}/.env`, "A=edited");
  expect((await load()).services.web.environment).toEqual({ A: "edited" });

  await forget(environment, project);
  expect(await load()).toMatchObject({ name: "plain" });
});
