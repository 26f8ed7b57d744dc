import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { expect } from "vitest";
import type { Application } from "../application.js";
import { eventually, type Project } from "../project.js";

async function api(project: Project, path: string) {
  return JSON.parse(await project.curl(project.url(9090, `/api/v1/${path}`))).data;
}

/** Returns the labels and the value of each series that was scraped since this was called. */
async function scrape(project: Project, selector: string) {
  const query = `${selector} and timestamp(${selector}) > ${Date.now() / 1000}`;
  let series = [];
  await eventually(selector, async () => {
    series = (await api(project, `query?${new URLSearchParams({ query })}`)).result;
    expect(series).not.toEqual([]);
  });
  return series.map(({ metric, value }) => ({ ...metric, value: Number(value[1]) }));
}

/** A record is a series that node-exporter has reported once. The check compares the host's figures. */
export const monitoring: Application = {
  name: "monitoring",
  // A copy may not use the machine's network, as node-exporter does.
  copied: ["prometheus"],
  images: ["prometheus"],
  async prepare({ directory }) {
    mkdirSync(join(directory, "textfiles"));
  },
  async write(project, record) {
    const file = join(project.directory, "textfiles/record.prom");
    writeFileSync(file, `written{record="${record}"} 1\n`);
    await scrape(project, `written{record="${record}"}`);
    rmSync(file);
  },
  read: (project) => api(project, "label/record/values"),
  async check(project) {
    const [link] = JSON.parse(await project.client("ip", "-json", "link", "show", "eth0"));
    const fstype = await project.client("findmnt", "--noheadings", "--output=FSTYPE", "/");
    const figures = {
      node_uname_info: { nodename: project.engine.host.name },
      node_memory_MemTotal_bytes: { value: totalmem() },
      'node_network_info{device="eth0"}': { address: link.address },
      'node_filesystem_readonly{mountpoint="/"}': { fstype },
    };
    await Promise.all(
      Object.entries(figures).map(async ([selector, expected]) => {
        expect(await scrape(project, selector), selector).toMatchObject([expected]);
      }),
    );
  },
};
