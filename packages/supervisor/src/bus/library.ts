import { SupervisorError } from "../errors.js";

/** `dbus-native` is an optional peer dependency: only who speaks to a bus needs it. */
export async function loadDbusLibrary(): Promise<typeof import("dbus-native")> {
  try {
    const library = await import("dbus-native");
    return "default" in library ? (library.default as typeof library) : library;
  } catch (cause) {
    const message = "D-Bus support requires the package dbus-native: npm install dbus-native@0.13";
    throw new SupervisorError("unsupported", message, { cause });
  }
}
