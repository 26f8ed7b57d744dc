import { SupervisorError } from "../errors.js";

/** A CommonJS bundle reports a missing package only to the first import. */
let imported: Promise<typeof import("dbus-native")> | undefined;

/** Loads `dbus-native`, an optional peer dependency that only D-Bus features need. */
export async function loadDbusLibrary(): Promise<typeof import("dbus-native")> {
  try {
    imported ??= import("dbus-native");
    const library = await imported;
    return "default" in library ? (library.default as typeof library) : library;
  } catch (cause) {
    const message = "D-Bus support requires the package dbus-native: npm install dbus-native@0.16";
    throw new SupervisorError("unsupported", message, { cause });
  }
}
