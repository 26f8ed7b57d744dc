import { importContainerName, withoutContainerName } from "@flotilla/internal/compose";
import { readShare } from "../container/compose-keys.js";
import { readUpload } from "../container/uploads.js";
import { isHostPath } from "../container/volumes.js";
import { parsePort } from "../quadlet/network-types.js";
import { parseMount, parseVolumeMount } from "../quadlet/storage-types.js";
import { nextWord } from "../values/words.js";
import type { Setting, SettingOption } from "./types.js";

/** Returns the fields of a value, or undefined if it does not fit them. */
type Reader = (value: string, key: string) => Setting | undefined;

function description(value: string): Setting {
  const containerName = importContainerName(value);
  const text = withoutContainerName(value);
  return { type: "description", text, ...(containerName && { containerName }) };
}

function volume(value: string): Setting | undefined {
  const read = parseVolumeMount(value);
  if (read === undefined) return undefined;
  const kind = isHostPath(read.source) ? "bind" : "volume";
  return { type: "mount", key: "Volume", kind, ...read, options: read.options.map(optionOf) };
}

function mount(value: string): Setting | undefined {
  const word = onlyWordOf(value);
  const read = word === undefined ? undefined : parseMount(word);
  if (read === undefined) return undefined;

  const { destination: long, dst, target, ...others } = read.options;
  const [destination, ...more] = [long, dst, target].filter((path) => path !== undefined);
  if (typeof destination !== "string" || more.length > 0) return undefined;

  const options = Object.entries(others).map(([name, text]) =>
    text === true ? { name } : { name, value: text },
  );
  const source = read.source === undefined ? {} : { source: read.source };
  return { type: "mount", key: "Mount", kind: read.type, ...source, destination, options };
}

function share(value: string): Setting | undefined {
  const read = readShare(value);
  return read && { type: "share", share: read };
}

function config(value: string): Setting | undefined {
  const [name, ...options] = onlyWordOf(value)?.split(",") ?? [];
  return name ? { type: "config", name, options: options.map(optionOf) } : undefined;
}

function upload(command: string, key: string): Setting | undefined {
  const read = readUpload(command);
  return read && { type: "upload", key, command, ...read };
}

function network(value: string): Setting {
  const [name = "", options] = value.split(/:(.*)/s);
  return { type: "network", name, options: options?.split(",").map(optionOf) ?? [] };
}

function port(value: string): Setting | undefined {
  const mapping = parsePort(value, true);
  return mapping && { type: "port", mapping };
}

function route(value: string): Setting | undefined {
  const [address, ...words] = wordsOf(value) ?? [];
  if (address === undefined) return undefined;
  const [host = "", path = ""] = address.split(/(\/.*)/s);
  const target = words[0]?.includes("=") ? undefined : words.shift();
  const options = words.map(optionOf);
  return { type: "route", host, path, ...(target !== undefined && { port: target }), options };
}

function policy(value: string): Setting | undefined {
  const [source, ...options] = wordsOf(value) ?? [];
  return source ? { type: "policy", source, options: options.map(optionOf) } : undefined;
}

/** Quadlet replaces variables in these keys, so a value with one has no fields yet. */
function withoutVariables(read: Reader): Reader {
  return (value, key) => (value.includes("$") ? undefined : read(value, key));
}

const READERS: ReadonlyMap<string, Reader> = new Map([
  ["Unit.Description", description],
  ["Container.Volume", withoutVariables(volume)],
  ["Container.Mount", withoutVariables(mount)],
  ["Container.Network", withoutVariables(network)],
  ["Container.PublishPort", port],
  ["Pod.Volume", withoutVariables(volume)],
  ["Pod.Network", withoutVariables(network)],
  ["Pod.PublishPort", port],
  ["Service.ExecStartPre", upload],
  ["Service.ExecStopPost", upload],
  ["X-Compose.Share", share],
  ["X-Flotilla.Config", config],
  ["X-Flotilla.Ingress", route],
  ["X-Flotilla.VolumePolicy", policy],
]);

/** Returns the typed form of an assignment. */
export function readSetting(section: string, key: string, value: string): Setting {
  const read = value === "" ? undefined : READERS.get(`${section}.${key}`)?.(value, key);
  return read ?? { type: "other", key, value };
}

function optionOf(text: string): SettingOption {
  const [name = "", value] = text.split(/=(.*)/s);
  return value === undefined ? { name } : { name, value };
}

/** Returns undefined if a quote is not closed, or a word could not be written again. */
function wordsOf(value: string): string[] | undefined {
  const words: string[] = [];
  for (let at = 0; ;) {
    const word = nextWord(value, at, { relaxEscapes: true });
    if (word === undefined) return words;
    if ("problem" in word || /[\0\p{Cs}]/u.test(word.text)) return undefined;
    words.push(word.text);
    at = word.end;
  }
}

function onlyWordOf(value: string): string | undefined {
  const words = wordsOf(value);
  return words?.length === 1 ? words[0] : undefined;
}
