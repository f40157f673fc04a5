/** The servers' versions and settings: what they can do, and whether a move is safe. */
import { fieldsOf, readInfo } from "./replies.ts"

/** A server's make and version. */
export interface ServerVersion {
  readonly name: "Valkey" | "Redis"
  /** Such as `9.1.2`. */
  readonly version: string
}

/** Reads `INFO server`. */
export const readVersion = (info: string): ServerVersion => {
  const valkey = readInfo(info, "valkey_version")
  return valkey === undefined
    ? { name: "Redis", version: readInfo(info, "redis_version") ?? "0" }
    : { name: "Valkey", version: valkey }
}

/** How slots move between such servers: by themselves from the source or from the target, or key by key by a tool. */
export const migrationOf = ({ name, version }: ServerVersion): "source" | "target" | "keys" => {
  if (name === "Valkey") return isAtLeast(version, 9, 0) ? "source" : "keys"
  return isAtLeast(version, 8, 4) ? "target" : "keys"
}

/** Whether the server counts load by slot. */
export const countsSlots = ({ name, version }: ServerVersion): boolean =>
  name === "Valkey" ? isAtLeast(version, 8, 0) : isAtLeast(version, 8, 2)

/**
 * Whether the target reads keys as the source writes them. Valkey's format changes with major versions, Redis's also
 * with minor ones; they parted after 7.2.
 */
export const readsDataOf = (target: ServerVersion, source: ServerVersion): boolean => {
  const [major = 0, minor = 0] = source.version.split(".").map(Number)
  if (source.name === "Redis")
    return target.name === "Redis" ? isAtLeast(target.version, major, minor) : !isAtLeast(source.version, 7, 4)
  return major < 9 ? isAtLeast(target.version, 7, 2) : target.name === "Valkey" && isAtLeast(target.version, major, 0)
}

const isAtLeast = (version: string, major: number, minor: number): boolean => {
  const [ownMajor = 0, ownMinor = 0] = version.split(".").map(Number)
  return ownMajor > major || (ownMajor === major && ownMinor >= minor)
}

/** The settings that matter for a move. */
export interface ServerSettings {
  /** `cluster-node-timeout` in milliseconds; undefined when the server does not tell. */
  readonly nodeTimeout: number | undefined
  /** `cluster-manual-failover-timeout` in milliseconds; undefined when the server does not tell. */
  readonly manualFailoverTimeout: number | undefined
  /** Redis's `cluster-slot-migration-write-pause-timeout` in milliseconds. */
  readonly writePauseTimeout?: number
}

/** The settings to ask `CONFIG GET` for. */
export const settingNames = [
  "cluster-node-timeout",
  "cluster-manual-failover-timeout",
  "cluster-slot-migration-write-pause-timeout"
] as const

/** Reads the answer of `CONFIG GET`. */
export const readSettings = (reply: unknown): ServerSettings => {
  const fields = fieldsOf(reply)
  const millis = (name: string): number | undefined => (fields.has(name) ? Number(fields.get(name)) : undefined)
  const writePauseTimeout = millis("cluster-slot-migration-write-pause-timeout")
  return {
    ...(writePauseTimeout === undefined ? {} : { writePauseTimeout }),
    nodeTimeout: millis("cluster-node-timeout"),
    manualFailoverTimeout: millis("cluster-manual-failover-timeout")
  }
}

/** Redis noticed that it was cut off after up to this many times its node timeout. */
const noticingFactor = 1.5

/**
 * Why a move could lose acknowledged writes on this server; undefined when it cannot. While a slot changes hands the
 * source holds writes back: Valkey for twice the manual failover timeout, Redis for the write pause timeout. Then it
 * serves again. A source that is cut off must have noticed by then that it may not serve.
 */
export const findRisk = (settings: ServerSettings): string | undefined => {
  const { manualFailoverTimeout, nodeTimeout, writePauseTimeout } = settings
  if (nodeTimeout === undefined) return unknownSettings
  const risk = `a network failure during a move could lose writes: cluster-node-timeout (${nodeTimeout} ms) must be less than`
  if (writePauseTimeout !== undefined) {
    return noticingFactor * nodeTimeout < writePauseTimeout
      ? undefined
      : `${risk} two thirds of cluster-slot-migration-write-pause-timeout (${writePauseTimeout} ms); lower cluster-node-timeout on every server`
  }
  if (manualFailoverTimeout === undefined) return unknownSettings
  return nodeTimeout < 2 * manualFailoverTimeout
    ? undefined
    : `${risk} twice cluster-manual-failover-timeout (${manualFailoverTimeout} ms); lower cluster-node-timeout on every server`
}

const unknownSettings = "it does not report the timeouts that decide whether a move is safe: allow the user CONFIG GET"
