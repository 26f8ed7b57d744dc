import { parseBoolean, type UnitType } from "@flotilla/units";
import { findSection } from "@flotilla/units/internal";
import { type Effect, effectOf, keys } from "./effects.js";
import type { UnitSettings } from "./unit-settings.js";

/** Maps each key to its effect. */
function effects(lists: Readonly<Partial<Record<Effect, string>>>): ReadonlyMap<string, Effect> {
  const entries = Object.entries(lists) as [Effect, string][];
  return new Map(entries.flatMap(([effect, list]) => [...keys(list)].map((key) => [key, effect])));
}

/**
 * How the keys of sections other than [Service] are treated. Unlisted keys that [Service] also has
 * are process settings.
 */
export const SECTION_EFFECTS: Readonly<Record<string, ReadonlyMap<string, Effect>>> = {
  // Conditions and assertions are all honoured.
  Unit: effects({
    honoured: `
      Requires Requisite Wants BindsTo PartOf Upholds Conflicts Before After RequiresMountsFor
      OnFailure OnFailureJobMode OnSuccess OnSuccessJobMode PropagatesStopTo StopPropagatedFrom
      PropagatesReloadTo ReloadPropagatedFrom DefaultDependencies StopWhenUnneeded
      RefuseManualStart RefuseManualStop AllowIsolate IgnoreOnIsolate
      JobTimeoutSec JobRunningTimeoutSec StartLimitIntervalSec StartLimitBurst
      BindTo PropagateReloadTo PropagateReloadFrom OnFailureIsolate RequiresOverridable
      RequisiteOverridable StartLimitInterval JoinsNamespaceOf
      FailureAction SuccessAction StartLimitAction FailureActionExitStatus SuccessActionExitStatus
      RebootArgument JobTimeoutAction JobTimeoutRebootArgument
    `,
    harmless: "Description Documentation SourcePath CollectMode IgnoreOnSnapshot",
  }),
  Socket: effects({
    honoured: `
      ListenStream ListenDatagram ListenSequentialPacket ListenFIFO ListenSpecial ListenNetlink
      ListenMessageQueue SocketProtocol BindIPv6Only Backlog BindToDevice NetworkNamespacePath
      SocketUser SocketGroup SocketMode DirectoryMode Symlinks RemoveOnStop
      Accept Service FileDescriptorName MaxConnections MaxConnectionsPerSource FlushPending Writable
      KeepAlive KeepAliveTimeSec KeepAliveIntervalSec KeepAliveProbes NoDelay DeferAcceptSec
      Priority ReceiveBuffer SendBuffer PipeSize IPTOS IPTTL Mark ReusePort FreeBind Transparent
      Broadcast PassCredentials PassSecurity PassPacketInfo Timestamping TCPCongestion
      MessageQueueMaxMessages MessageQueueMessageSize TriggerLimitIntervalSec TriggerLimitBurst
      ExecStartPre ExecStartPost ExecStopPre ExecStopPost TimeoutSec
    `,
    refused: "ListenUSBFunction PrivateNetwork",
    reported: `
      SmackLabel SmackLabelIPIn SmackLabelIPOut SELinuxContextFromNet
      IPAddressAllow IPAddressDeny IPIngressFilterPath IPEgressFilterPath BPFProgram
      SocketBindAllow SocketBindDeny RestrictNetworkInterfaces
    `,
  }),
  Timer: effects({
    honoured: `
      OnActiveSec OnBootSec OnStartupSec OnUnitActiveSec OnUnitInactiveSec OnCalendar
      OnClockChange OnTimezoneChange Persistent RandomizedDelaySec FixedRandomDelay
      RemainAfterElapse Unit
    `,
    reported: "WakeSystem",
    harmless: "AccuracySec",
  }),
  Path: effects({
    honoured: `
      PathExists PathExistsGlob PathChanged PathModified DirectoryNotEmpty Unit MakeDirectory
      DirectoryMode TriggerLimitIntervalSec TriggerLimitBurst
    `,
  }),
  Mount: effects({
    honoured: `
      What Where Type Options DirectoryMode TimeoutSec SloppyOptions LazyUnmount ForceUnmount
      ReadWriteOnly
    `,
    refused: "RootDirectory",
  }),
  Automount: effects({ honoured: "Where ExtraOptions DirectoryMode TimeoutIdleSec" }),
  Swap: effects({ honoured: "What Priority Options TimeoutSec", refused: "RootDirectory" }),
};

/** The settings that keep a unit from being run here. */
export function refusedKeys(settings: UnitSettings): readonly string[] {
  // If a socket runs commands, its process settings were copied to [Service].
  const ofProcesses = settings.name.type === "socket" ? settings.keys("Service") : undefined;
  return keysWith("refused", settings, (key) => !ofProcesses || ofProcesses.has(key));
}

/** Returns the journal message for unenforced settings, other than process settings, if any. */
export function describeMissed(settings: UnitSettings): string | undefined {
  const missed = keysWith("reported", settings, () => settings.name.type === "slice");
  if (missed.length === 0) return undefined;
  return `Not enforced by this supervisor: ${missed.join(", ")}.`;
}

/**
 * Returns the keys in the unit's own section that have this effect. `isShared` selects the keys
 * that are treated as in [Service]. Skips `no` values, which need no enforcement, and keys unknown
 * to systemd, which were reported at load time.
 */
function keysWith(
  effect: Effect,
  settings: UnitSettings,
  isShared: (key: string) => boolean,
): readonly string[] {
  const section = sectionOf(settings.name.type);
  const known = keysOf(section);
  return [...settings.keys(section)].filter((key) => {
    const value = settings.last(section, key);
    const isRequested = value !== undefined && parseBoolean(value) !== false;
    if (!isRequested || !(key in known)) return false;
    const own = SECTION_EFFECTS[section]?.get(key);
    return own === undefined ? isShared(key) && effectOf(key) === effect : own === effect;
  });
}

function keysOf(section: string): object {
  return findSection(section)?.keys ?? {};
}

function sectionOf(type: UnitType): string {
  return `${type.charAt(0).toUpperCase()}${type.slice(1)}`;
}
