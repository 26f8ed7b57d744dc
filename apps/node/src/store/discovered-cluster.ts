import { messageOf } from "@flotilla/internal";
import * as v from "valibot";
import { advertised, formatAddress, parseAddress } from "../address.js";
import { type Config, OPTIONS } from "../config/options.js";
import { NodeError } from "../errors.js";
import { BootstrapError } from "./bootstrap/errors.js";
import { keepFound, readFound } from "./bootstrap/found-file.js";
import { httpRegistry } from "./bootstrap/http-registry.js";
import { joinRegistry } from "./bootstrap/registry.js";
import type { OpenStoreOptions } from "./node-store.js";

/**
 * Returns the configuration with `--initial-cluster` filled in by `--discovery`. The first start
 * waits for all members. Later ones reuse the saved result and need no service.
 */
export async function withDiscoveredCluster(options: OpenStoreOptions): Promise<Config> {
  const { config, directory } = options;
  if (config.discovery === "") return config;
  if (Object.keys(config["initial-cluster"]).length > 0 || config.join.length > 0) {
    throw new NodeError(
      "bad-option",
      "--discovery: cannot be combined with --initial-cluster or --join",
      {
        hint: "give only one of --discovery, --initial-cluster and --join",
      },
    );
  }
  const found = readFound(directory.store)?.["initial-cluster"] ?? (await discover(options));
  return { ...config, "initial-cluster": v.parse(OPTIONS["initial-cluster"].schema, found) };
}

async function discover({ config, directory, log, signal }: OpenStoreOptions): Promise<string> {
  const { discovery, name } = config;
  const peer = advertised("", parseAddress(config["listen-peer"]), config["public-ip"]);
  const scheme = config["peer-cert-file"] === "" ? "http" : "https";
  try {
    const cluster = await joinRegistry(httpRegistry(discovery), {
      name,
      peerUrls: [`${scheme}://${formatAddress(peer)}`],
      token: discovery,
      signal,
      onWait: (what) => log.info({ discovery: what }, "waiting for the cluster's members"),
    });
    log.info({ cluster }, "discovered the cluster");
    await keepFound(directory.store, { "initial-cluster": cluster });
    return cluster;
  } catch (error) {
    if (!(error instanceof BootstrapError)) throw error;
    throw new NodeError("bad-option", `--discovery: ${messageOf(error)}`, {
      hint:
        "flotilla discovery prints the URL for a new cluster; to join a running cluster, use " +
        "flotilla member add",
      cause: error,
    });
  }
}
