import { withPins } from "@flotilla/internal/compose";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { anyText } from "../../test/any-text.js";
import { podContainerFiles, withPodContainers } from "../pod/bundle.js";
import { parseUnitFile } from "../syntax/parse.js";
import {
  addSetting,
  containersIn,
  mapSettings,
  readDefinition,
  renderDefinition,
  repin,
  settingsIn,
} from "./index.js";

const read = (text: string) => readDefinition("web.service", text);
const NICE = { type: "other", key: "Nice", value: "1" };

/** Lines that are rendered as they are written. */
const TYPED = [
  ["Unit", "Description=Compose service web of project shop, named front", "description"],
  ["Container", "Volume=data:/data:ro,subpath=a", "mount"],
  ["Container", "Volume=:/anonymous:nocopy", "mount"],
  ["Container", 'Mount="type=bind,\\"source=/a,b\\",destination=/5%% \\x24,ro"', "mount"],
  ["Container", "Network=back:alias=web,internal=true", "network"],
  ["Container", "PublishPort=[::1]:8080-8081:80-81/udp", "port"],
  ["Container", "PublishPort=127.0.0.1::80", "port"],
  ["X-Compose", 'Share={"name":"a","destination":"/a","type":"nfs","device":"nas:/a"}', "share"],
  ["X-Flotilla", "Config=site,target=/etc/site,mode=0444", "config"],
  ["X-Flotilla", 'Ingress="*.example.com/api" 80 allow=10.0.0.0/8', "route"],
  ["X-Flotilla", "Ingress=www.example.com redirect=example.com", "route"],
  ["X-Flotilla", 'VolumePolicy=data "backup-command=pg_dump -U a"', "policy"],
];

const line = fc.oneof(
  fc.constantFrom(...TYPED.flatMap(([section, text]) => [`[${section}]`, text])),
  fc.constantFrom("[X-Pod-Container:a.container]", "[X-Pod:Container]", " [Pod] ", "[X-Pod:]"),
  fc.constantFrom("", "# note \\", "Volume = a:/b", "Mount=dst=/a,src=b", "Exec=a \\", "Network="),
  fc.constantFrom("# Recreated a1", "[X-Flotilla-Pins]", "Pin=b 1", "Pin=image:a 2", "[X-Fleet]"),
  anyText(8),
  anyText(8).map((value) => `[X-Flotilla]\nIngress=${value}\n[Container]\nMount=dst=/${value}`),
);
const file = fc
  .array(fc.tuple(line, fc.constantFrom("\n", "\n", "\n", "\r\n", "")), { maxLength: 14 })
  .map((lines) => lines.flat().join(""));

describe("a definition", () => {
  it("renders exactly the text that it was read from, also after it was stored", () => {
    const property = fc.property(file, fc.boolean(), (source, isPinned) => {
      const text = isPinned ? withPins(source, { "image:web": "sha256:1" }) : source;
      expect(renderDefinition(JSON.parse(JSON.stringify(read(text))))).toBe(text);
    });
    fc.assert(property, { numRuns: 2_000 });
  });

  it.each(TYPED)("needs no spelling for [%s] %s", (section, text, type) => {
    expect(read(`[${section}]\n${text}\n`).sections[1].entries).toEqual([
      { setting: expect.objectContaining({ type }) },
    ]);
  });

  it("has the container's name, the pins and the recreation as fields", () => {
    const text = withPins(`# Recreated a1\n[Unit]\n${TYPED[0][1]}\n`, { "secret:db": "3" });
    expect(read(text)).toMatchObject({ recreatedBy: "a1", pins: { "secret:db": "3" } });
    expect(settingsIn(read(text), "description")[0].containerName).toBe("front");
  });

  it("keeps the pins of another release as they were written, until they change", () => {
    const text = "[Unit]\n\n\n[X-Flotilla-Pins]\nPin=secret:db 3\n";
    expect(renderDefinition(read(text))).toBe(text);
    const pins = { "secret:db": "4" };
    expect(renderDefinition(repin(read(text), pins))).toBe(withPins("[Unit]\n", pins));
  });

  it("renders only the changed lines again", () => {
    const text = "# mine\n[Container]\nVolume = a:/a\nVolume = b:/b\n";
    const renamed = mapSettings(read(text), (setting) => ({
      ...setting,
      source: setting.source.replace("b", "c"),
    }));
    expect(renderDefinition(renamed)).toBe("# mine\n[Container]\nVolume = a:/a\nVolume=c:/b\n");
  });

  it.each(["[Service]\nUser=a", "[Service]\nUser=a \\\n", "[Unit]\nAfter=a \\", "[Service]"])(
    "gets a setting of its own after %j",
    (text) => {
      const added = renderDefinition(addSetting(read(text), { section: "Service" }, NICE));
      expect(parseUnitFile(added).values("Service", "Nice")).toEqual(["1"]);
    },
  );

  it("has the containers of a pod, and adds a setting to just one", () => {
    const files = ["a", "b"].map((name) => ({
      file: `${name}.container`,
      content: `# ${name}\n[Container]\nImage=${name}\n`,
    }));
    const pod = read(withPodContainers("[Pod]\n", files));
    expect([...containersIn(pod).values()].map(renderDefinition)).toEqual(
      files.map(({ content }) => content),
    );

    const added = addSetting(pod, { section: "Service", container: "a.container" }, NICE);
    expect(podContainerFiles(parseUnitFile(renderDefinition(added)))).toEqual([
      { ...files[0], content: `${files[0].content}\n[Service]\nNice=1\n` },
      files[1],
    ]);
  });
});
