import { join } from "node:path";
import { expect } from "vitest";
import type { Application } from "../application.js";
import { eventually, type Project } from "../project.js";

const [USER, PASSWORD] = ["editor", "correct-horse"];

const form = (fields: Record<string, string>) => ["--data", `${new URLSearchParams(fields)}`];
const route = (project: Project, name: string) => project.url(8080, `/?rest_route=/wp/v2/${name}`);

/** Logs in, and returns curl's options for the session. */
async function logIn(project: Project): Promise<string[]> {
  const jar = join(project.engine.root, "cookies");
  const credentials = form({ log: USER, pwd: PASSWORD });
  await project.curl("--cookie-jar", jar, ...credentials, project.url(8080, "/wp-login.php"));
  const nonceUrl = project.url(8080, "/wp-admin/admin-ajax.php?action=rest-nonce");
  const nonce = await project.curl("--cookie", jar, nonceUrl);
  return ["--cookie", jar, "--header", `X-WP-Nonce: ${nonce}`];
}

/** A record is a post in the database, and an upload in the web server's volume. */
export const wordpress: Application = {
  name: "wordpress",
  images: ["wordpress", "mariadb"],
  async install(project) {
    const installer = project.url(8080, "/wp-admin/install.php");
    await eventually("the installer", () => project.curl(installer));
    const answers = form({
      weblog_title: "Blog",
      user_name: USER,
      admin_password: PASSWORD,
      admin_password2: PASSWORD,
      admin_email: "editor@example.com",
    });
    expect(await project.curl(...answers, `${installer}?step=2`)).toContain("Success!");
  },
  async write(project, record) {
    const session = await logIn(project);
    const file = ["--form", `file=${record};filename=${record}.txt;type=text/plain`];
    const upload = JSON.parse(await project.curl(...session, ...file, route(project, "media")));
    const content = `<a href="${upload.source_url}">Download</a>`;
    const post = form({ title: record, content, status: "publish" });
    await project.curl(...session, ...post, route(project, "posts"));
  },
  async read(project) {
    const posts = JSON.parse(await project.curl(`${route(project, "posts")}&search=record`));
    for (const { title, content } of posts) {
      const [, link] = /href="(.*?)"/.exec(content.rendered)!;
      expect(await project.curl(link)).toBe(title.rendered);
    }
    return posts.map(({ title }) => title.rendered);
  },
};
