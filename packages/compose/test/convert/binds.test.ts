import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const mount = (text: string, rest = "") => web(`build: ./api\nvolumes: ['${text}']`, rest);

it.each([
  ["./nginx.conf:/etc/nginx/nginx.conf", { "nginx.conf": "x" }, "upload"],
  ["./data:/data:ro", { "data/a": "x" }, "upload"],
  ["./prometheus:/etc/prometheus", { "prometheus/prometheus.yml": "x" }, "upload"],
  ["./db:/docker-entrypoint-initdb.d", { "db/schema.sql": "x" }, "upload"],
  ["./api/lib:/code/lib", { "api/lib/main.py": "x" }, "upload"],
  ["./site:/usr/share/nginx/html", { "site/index.html": "x", "site/a.png": "x" }, "upload"],
  ["../shared.env:/app/.env", { "../shared.env": "x" }, "upload"],
  ["./missing:/anything", {}, "pin"],
  ["./files:/files", { "files/.gitkeep": "" }, "pin"],
  ["./pg:/var/lib/postgresql/data", { "pg/postgresql.conf": "x" }, "pin"],
  ["./config:/config", { "config/configuration.yaml": "x" }, "pin"],
  ["./etc-pihole:/etc/pihole", { "etc-pihole/gravity.db": "x" }, "pin"],
  ["./letsencrypt:/etc/letsencrypt", { "letsencrypt/live/a": "x" }, "pin"],
  ["./api/uploads:/code/uploads", { "api/uploads/a.png": "x" }, "pin"],
  ["./api:/code", { "api/manage.py": "x", "api/db.sqlite3": "x" }, "pin"],
  ["./photos:/photos", { "photos/a.jpg": "x" }, "pin"],
  ["./acme.json:/acme.json", { "acme.json": "{}" }, "pin"],
])("%s with %j: %s", async (text, files, action) => {
  expect((await convert(mount(text), files)).binds).toMatchObject([{ action }]);
});

it("pins a path for its readers too, and keeps it pinned once its volume exists", async () => {
  const reader = "  proxy: { image: localhost/proxy, volumes: ['./media:/srv:ro'] }";
  const shared = await convert(mount("./media:/media", reader), { "media/a.png": "x" });
  expect(shared.model("proxy").container.volumes).toEqual([
    { name: "shop.bind.media", destination: "/srv", readOnly: true, copy: false },
  ]);
  const existingVolumes = new Set(["shop.bind.conf"]);
  const later = await convert(mount("./conf:/etc/a"), { "conf/a.conf": "x" }, { existingVolumes });
  expect(later.binds).toMatchObject([{ action: "pin" }]);
});

it("follows x-flotilla.binds, and refuses an entry that matches no mount", async () => {
  const files = { "photos/a.jpg": "x" };
  const override = (entry: string) =>
    convert(mount("./photos:/photos", `x-flotilla: { binds: { ${entry} } }`), files);
  expect((await override("photos/: upload")).of("web").files).toHaveLength(1);
  expect((await override("./photos: host")).of("web").content).toContain(
    "Volume=/app/photos:/photos",
  );
  await expect(override("./fotos: pin")).rejects.toThrow(/:6: .*no service mounts this path/);
});

it("uploads a directory in parts, without what other mounts hide", async () => {
  const text = web("volumes: ['./src:/code:ro', /code/node_modules]");
  const files = { "src/a": "a".repeat(600_000), "src/node_modules/b": "b".repeat(9e6) };
  const { files: parts } = (await convert(text, files)).of("web");
  expect(parts.map(({ value }) => value.length)).toEqual([512_000, 88_000]);
  await expect(convert(mount("./src:/code:ro"), files)).rejects.toThrow(/:5: .*exceeds 8 MiB/);
});
