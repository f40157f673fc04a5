/** Reads what a server says about itself. */
import type { ServerInfo } from "../ClusterSurvey.ts"
import { readInfo } from "./replies.ts"
import { readVersion } from "./settings.ts"

/** Reads the default sections of `INFO`. */
export const readServerInfo = (info: string): ServerInfo => {
  const { name, version } = readVersion(info)
  const link = readInfo(info, "master_link_status")
  const zone = readInfo(info, "availability_zone")
  // A replica that its primary refuses is "in progress" too, for a moment with each try.
  const isReceiving =
    readInfo(info, "master_sync_in_progress") === "1" && Number(readInfo(info, "master_sync_read_bytes")) > 0
  const databases = [...info.matchAll(/^db\d+:keys=(\d+)/gm)]
  return {
    version: `${name} ${version}`,
    usedBytes: Number(readInfo(info, "used_memory") ?? 0),
    maxBytes: Number(readInfo(info, "maxmemory")) || undefined,
    keys: databases.reduce((sum, [, keys]) => sum + Number(keys), 0),
    zone: zone === "" ? undefined : zone,
    isReplicating: link === undefined ? undefined : link === "up",
    isSyncing: isReceiving || readInfo(info, "loading") === "1",
    connectedReplicas: Number(readInfo(info, "connected_slaves") ?? 0)
  }
}
